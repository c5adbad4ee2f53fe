//go:build unix

package alerttest

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"example.com/holdfast/internal/crashtest/testrun"
)

// A scrape maps each series to its value.
type scrape map[string]string

// documentedRules returns the rule file in the guide.
func documentedRules(t *testing.T) string {
	t.Helper()
	page, err := os.ReadFile("../../../docs/guides/progress.md")
	check(t, err)
	m := regexp.MustCompile("(?s)```yaml\n(groups:.*?)```").FindSubmatch(page)
	if m == nil {
		t.Fatal("the guide has no alerting rules")
	}
	return string(m[1])
}

// The samples are a minute apart. The fault outlasts the longest "for" of a rule.
const minutesBefore, minutesDuring = 3, 12

// evaluate returns an error unless exactly the wanted alerts fire at the end of
// the fault, and none before it. An alert is its name and, for a finding, a space
// and the code.
func evaluate(t *testing.T, rules string, before, during scrape, want []string) error {
	t.Helper()
	if _, err := exec.LookPath("promtool"); err != nil {
		testrun.Skip(t, "needs promtool: the Debian package prometheus")
	}
	type object = map[string]any
	firing := []object{}
	for _, alert := range want {
		name, code, isFinding := strings.Cut(alert, " ")
		labels := fmt.Sprintf("{alertname=%q}", name)
		if isFinding {
			labels = fmt.Sprintf("{alertname=%q,code=%q}", name, code)
		}
		firing = append(firing, object{"labels": labels, "value": 1})
	}
	const query = `group by (alertname, code) (ALERTS{alertstate="firing"})`
	test, err := json.Marshal(object{ // JSON is YAML
		"rule_files": []string{"rules.yml"},
		"tests": []object{{
			"interval":     "1m",
			"input_series": inputSeries(before, during),
			"promql_expr_test": []object{
				{"expr": query, "eval_time": fmt.Sprintf("%dm", minutesBefore-1), "exp_samples": []object{}},
				{"expr": query, "eval_time": fmt.Sprintf("%dm", minutesBefore+minutesDuring-1), "exp_samples": firing},
			},
		}},
	})
	check(t, err)
	cmd := exec.Command("promtool", "test", "rules", "test.yml")
	cmd.Dir = t.TempDir()
	check(t, os.WriteFile(filepath.Join(cmd.Dir, "rules.yml"), []byte(rules), 0o600))
	check(t, os.WriteFile(filepath.Join(cmd.Dir, "test.yml"), test, 0o600))
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

// inputSeries repeats both scrapes in promtool's notation.
func inputSeries(before, during scrape) (series []map[string]string) {
	all := maps.Clone(before)
	maps.Copy(all, during)
	for name := range all {
		values := repeat(before[name], minutesBefore) + repeat(during[name], minutesDuring)
		series = append(series, map[string]string{"series": name, "values": values})
	}
	return series
}

func repeat(value string, n int) string {
	if value == "" {
		value = "stale"
	}
	return strings.Repeat(" "+value, n)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestWrongAlertsAreNoticed(t *testing.T) {
	rules, up, down := documentedRules(t), scrape{"holdfast_up": "1"}, scrape{"holdfast_up": "0"}
	check(t, evaluate(t, rules, up, down, []string{"HoldfastOutage"}))
	if evaluate(t, rules, up, down, nil) == nil {
		t.Error("an unexpected alert was accepted")
	}
	misspelled := strings.ReplaceAll(rules, "holdfast_up", "holdfast_upp")
	if evaluate(t, misspelled, up, down, []string{"HoldfastOutage"}) == nil {
		t.Error("a rule that never fires was accepted")
	}
}
