//go:build unix

package golden

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"example.com/holdfast/internal/crashtest/testrun"
)

// parseVersion returns the numbers of a version such as 0.2.0, or nil if text is
// spelled in any other way.
func parseVersion(text string) []int {
	var major, minor, patch uint16
	_, err := fmt.Sscanf(text, "%d.%d.%d", &major, &minor, &patch)
	if err != nil || text != fmt.Sprintf("%d.%d.%d", major, minor, patch) {
		return nil
	}
	return []int{int(major), int(minor), int(patch)}
}

// checkUnreleased returns an error unless version comes after every release of the
// repository in dir.
func checkUnreleased(dir, version string) error {
	if parseVersion(version) == nil {
		return fmt.Errorf("%q is not a version; give three numbers, such as 1.2.0", version)
	}
	released, err := releasedVersions(dir)
	if err != nil {
		return err
	}
	for _, r := range released {
		if slices.Compare(parseVersion(version), parseVersion(r)) <= 0 {
			return fmt.Errorf("%s has been released, and the stores of a release must not change; give a later version", r)
		}
	}
	return nil
}

// releasedVersions returns the versions that have a date in the changelog or a tag.
func releasedVersions(dir string) (versions []string, _ error) {
	changelog, err := os.ReadFile(filepath.Join(dir, "CHANGELOG.md"))
	if err != nil {
		return nil, err
	}
	for _, match := range regexp.MustCompile(`(?m)^## \[?v?([\d.]+).*\d{4}-\d\d-\d\d`).FindAllSubmatch(changelog, -1) {
		versions = append(versions, string(match[1]))
	}
	if _, err := os.Lstat(filepath.Join(dir, ".git")); errors.Is(err, fs.ErrNotExist) {
		return versions, nil // a source archive has no tags
	}
	tags, err := exec.Command("git", "-C", dir, "tag", "--list").Output()
	if err != nil {
		return nil, fmt.Errorf("listing the tags: %w", err)
	}
	for _, match := range regexp.MustCompile(`(?m)^v?([\d.]+)$`).FindAllSubmatch(tags, -1) {
		versions = append(versions, string(match[1]))
	}
	return versions, nil
}

func TestOnlyAnUnreleasedVersionIsWritten(t *testing.T) {
	dir := t.TempDir()
	changelog := "## [Unreleased]\n\n## [0.10.0] - Unreleased\n\n## [0.9.0] - 2026-01-02\n"
	check(os.WriteFile(filepath.Join(dir, "CHANGELOG.md"), []byte(changelog), 0o600))
	for _, version := range []string{"0.9.0", "0.8.0", "0.9.0/", "v0.9.0", "0.09.0", "./0.9.0", "1.0.0/../0.9.0", "1.0", "..", "*", ""} {
		if checkUnreleased(dir, version) == nil {
			t.Errorf("%q was accepted", version)
		}
	}
	check(checkUnreleased(dir, "0.10.0"))

	if _, err := exec.LookPath("git"); err != nil {
		testrun.Skip(t, "needs git")
	}
	for _, args := range [][]string{{"init"}, {"commit", "--allow-empty", "-m", "release"}, {"tag", "v0.10.0"}} {
		git := exec.Command("git", append([]string{"-C", dir, "-c", "user.name=a", "-c", "user.email=a@example.com"}, args...)...)
		git.Env = []string{"PATH=" + os.Getenv("PATH"), "GIT_CONFIG_NOSYSTEM=1"}
		must(git.Output())
	}
	if checkUnreleased(dir, "0.10.0") == nil {
		t.Error("a tagged version was accepted")
	}
	check(checkUnreleased(dir, "0.10.1"))
}
