package ops

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"

	"example.com/holdfast/queue"
)

var (
	// A word may contain punctuation, as addresses and timestamps do. Scripts
	// without case are left out, because many of them do not separate words.
	wordRE = regexp.MustCompile(`\w+://[^\s"'<>]*[\w/=]|\[[\w.%]*:[\w.%]*:[\w:.%]*\](?::\d+)?|\B/[^\s"'<>:,;()]*[\pL\d]|` +
		`[-@]?[\p{Ll}\p{Lu}\d_]+(?:[-+.:/@~%]+[\p{Ll}\p{Lu}\d_]+|,\d{3}\b)*`)

	// childRE matches the error that the store gives to the parent in a flow.
	childRE = regexp.MustCompile(`child \S+/\S+ (failed:|was)`)

	numberRE      = regexp.MustCompile(`^-?[\d.,]+$`)
	durationRE    = regexp.MustCompile(`^-?([\d.]+([nuµm]?s|m|h|d))+$`)
	timeRE        = regexp.MustCompile(`^(\d{4}[-/]\d\d[-/]\d\d|\d\d:\d\d:\d\d)`)
	addressRE     = regexp.MustCompile(`^\[|^\d+(\.\d+){3}$|:\d+$`)
	hostRE        = regexp.MustCompile(`\.(com|net|org|edu|gov|io|dev|app|co|uk|de|fr|ru|cn|jp|br|internal|local|example|test)$`)
	fileRE        = regexp.MustCompile(`/.*\.[a-z]+$|\.(?i:jpe?g|png|gif|pdf|csv|txt|json|xml|zip|gz)$`)
	tokenRE       = regexp.MustCompile(`^[a-z]+_([a-z]*[A-Z]){3}[A-Za-z]*$`) // a random ID that has no digit
	labelRE       = regexp.MustCompile(`^[A-Za-z_]{5,}:`)
	bracketedRE   = regexp.MustCompile(`<(<[a-z]+>)>`)
	placeholderRE = regexp.MustCompile(`<(n|id|url|path|address|time|duration)>`)

	// termRE matches words that contain digits but are not IDs: technical terms,
	// vendors' error codes and the names of exceptions.
	termRE = regexp.MustCompile(`(?i)^(http(/[\d.]+|2)|(http|status|code|error)[-_:]?\d{3}|x509|s3|oauth2|ipv[46]|(utf-?|sha|base|u?int|float)\d+)$|` +
		`(?-i)^((\d{3}-)?[45]\.\d\.\d+|(ORA|PLS|TNS|ERR|E|SQL|PGRST|AADSTS)[-_]?\d{3,6}|[\w.]+(Error|Exception)|([a-z]+\d?\.)+([A-Z][a-z]+)+)$`)

	// Any short value after codeRE is an error code. After statusRE, only a number
	// from 400 to 599 is.
	codeRE   = regexp.MustCompile(`(?i)^(http(/[\d.]+)?|smtp|curl|exit|errno|signal|sqlstate|\w*status|((status|error|exit)_?)?code)$`)
	statusRE = regexp.MustCompile(`(?i)^(|\w*error|returned|responded|response|replied|answered|received|got|with|failed|api|upstream|server|<url>|<path>)$`)
)

// Pattern returns the [Headline] of a message's last error, with placeholders for
// the parts that vary between messages: "HTTP 429 for user <n> after <duration>".
// It keeps numbers that look like status or error codes.
func Pattern(e queue.Entry) string {
	line := childRE.ReplaceAllString(Headline(e.Error), "child <id> $1")
	var out strings.Builder
	previous := ""
	end := 0
	for _, at := range wordRE.FindAllStringIndex(line, -1) {
		word := line[at[0]:at[1]]
		if masked := mask(word, e); masked != word && !isCode(previous, line[end:at[0]], word, line[at[1]:]) {
			word = masked
		}
		out.WriteString(line[end:at[0]])
		out.WriteString(word)
		previous = word
		end = at[1]
	}
	return bracketedRE.ReplaceAllString(out.String()+line[end:], "$1")
}

// mask returns the placeholder for a word, or the word itself.
func mask(word string, e queue.Entry) string {
	switch {
	case strings.Contains(word, "://"):
		return "<url>"
	case strings.Contains(word, "@"), strings.Contains(word, ".") && hostRE.MatchString(word):
		return "<address>"
	case word[0] == '/', strings.Contains(word, ".") && fileRE.MatchString(word):
		return "<path>"
	case !strings.ContainsAny(word, "0123456789"):
		own := len(word) > 2 && (word == e.ID || word == e.Key)
		if hex := len(word) > 5 && strings.Trim(word, "abcdef") == ""; own || hex || tokenRE.MatchString(word) {
			return "<id>"
		}
		return word
	case termRE.MatchString(word):
		return word
	case numberRE.MatchString(word) && strings.Count(word, ".") < 3:
		return "<n>"
	case durationRE.MatchString(word):
		return "<duration>"
	case timeRE.MatchString(word):
		return "<time>"
	case word != e.Key && labelRE.MatchString(word):
		return labelRE.FindString(word) + "<id>"
	case addressRE.MatchString(word):
		return "<address>"
	}
	return "<id>"
}

// isCode reports whether word is a status or error code, given the word before it,
// the text between them and the rest of the line.
func isCode(previous, gap, word, rest string) bool {
	if len(word) > 6 {
		return false
	}
	if n, _ := strconv.Atoi(word); 400 <= n && n < 600 { // 0 if it is not a number
		text := http.StatusText(n)
		if statusRE.MatchString(previous) || text != "" && strings.HasPrefix(rest, " "+text) {
			return true
		}
	}
	numbered := gap == " " && strings.HasSuffix(strings.ToLower(previous), "error") // "Error 1062"
	return (numbered || codeRE.MatchString(previous)) && word == strings.ToUpper(word)
}

// patternID returns the ID of a pattern.
func patternID(pattern string) string {
	sum := sha256.Sum256([]byte(shape(pattern)))
	return fmt.Sprintf("%x", sum[:6])
}

// shape makes all placeholders equal, because a random ID may happen to look like
// a number or a duration.
func shape(pattern string) string { return placeholderRE.ReplaceAllString(pattern, "<>") }
