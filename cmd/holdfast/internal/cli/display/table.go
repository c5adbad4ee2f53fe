//go:build unix

package display

import (
	"cmp"
	"slices"
	"strings"

	"github.com/charmbracelet/x/ansi"
	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"
)

// A Column describes one column of a table.
type Column struct {
	Title      string
	Short      string // replaces Title if the table is too wide; optional
	AlignRight bool
	KeepEnd    bool // shorten cells with TruncateMiddle, as suits IDs and names
	MinWidth   int  // the column may shrink to this width; 0: it never shrinks
	DropOrder  int  // the highest is dropped first when space is short; 0: never
}

// columnGap separates columns.
const columnGap = "  "

// Count ambiguous characters such as "…" as one cell in every locale, as package
// ansi does.
func init() { text.OverrideRuneWidthEastAsianWidth(false) }

// Table returns a header line and one line per row, each at most width cells
// wide. A width of 0 means no limit. Cells are escaped with Printable. Empty
// columns that may be dropped are omitted.
func Table(columns []Column, rows [][]string, width int) []string {
	cells := make([]table.Row, len(rows)+1) // the header comes first
	need := make([]int, len(columns))
	var shown []int
	total := -len(columnGap)
	for i, c := range columns {
		for r, row := range rows {
			cell := Printable(row[i])
			cells[r+1] = append(cells[r+1], cell)
			need[i] = max(need[i], ansi.StringWidth(cell))
		}
		if need[i] > 0 || c.DropOrder == 0 || len(rows) == 0 {
			total += len(columnGap) + max(need[i], ansi.StringWidth(c.Title))
			shown = append(shown, i)
		}
	}
	for i, c := range columns {
		if width > 0 && total > width {
			c.Title = cmp.Or(c.Short, c.Title)
		}
		cells[0] = append(cells[0], c.Title)
		need[i] = max(need[i], ansi.StringWidth(c.Title))
	}
	shown, widths := fitColumns(columns, shown, need, width)

	configs := make([]table.ColumnConfig, len(columns))
	for i, c := range columns {
		configs[i] = table.ColumnConfig{
			Number: i + 1, Hidden: !slices.Contains(shown, i),
			WidthMin: widths[i], WidthMax: widths[i], WidthMaxEnforcer: Truncate,
		}
		if c.KeepEnd {
			configs[i].WidthMaxEnforcer = TruncateMiddle
		}
		if c.AlignRight {
			configs[i].Align = text.AlignRight
		}
	}
	w := table.NewWriter()
	w.SetStyle(table.Style{Box: table.BoxStyle{PaddingRight: columnGap}})
	w.SetColumnConfigs(configs)
	w.AppendRows(cells)
	lines := strings.Split(w.Render(), "\n")
	for i, line := range lines {
		lines[i] = Truncate(strings.TrimRight(line, " "), width)
	}
	return lines
}

// fitColumns drops columns until the rest fit at their minimum widths, and then
// distributes the spare width, narrowest column first.
func fitColumns(columns []Column, shown, need []int, width int) ([]int, []int) {
	widths := make([]int, len(columns))
	total := func() int {
		sum := len(columnGap) * (len(shown) - 1)
		for _, i := range shown {
			widths[i] = need[i]
			if columns[i].MinWidth > 0 && width > 0 {
				widths[i] = min(need[i], columns[i].MinWidth)
			}
			sum += widths[i]
		}
		return sum
	}
	sum := total()
	for width > 0 && sum > width {
		last := -1
		for n, i := range shown {
			if columns[i].DropOrder > 0 && (last < 0 || columns[i].DropOrder > columns[shown[last]].DropOrder) {
				last = n
			}
		}
		if last < 0 {
			// The caller truncates the line, which would hide a number at its end.
			if first := shown[0]; columns[first].MinWidth > 0 && columns[shown[len(shown)-1]].AlignRight {
				widths[first] -= min(sum-width, widths[first]/2)
			}
			break
		}
		shown = append(shown[:last:last], shown[last+1:]...)
		sum = total()
	}
	for ; sum < width; sum++ {
		least := -1
		for _, i := range shown {
			if widths[i] < need[i] && (least < 0 || widths[i] < widths[least]) {
				least = i
			}
		}
		if least < 0 {
			break
		}
		widths[least]++
	}
	return shown, widths
}

// Pad truncates or pads s to exactly width cells.
func Pad(s string, width int, right bool) string {
	s = Truncate(s, width)
	fill := strings.Repeat(" ", max(0, width-ansi.StringWidth(s)))
	if right {
		return fill + s
	}
	return s + fill
}

// Truncate shortens s to width cells with an ellipsis. Zero means no limit.
func Truncate(s string, width int) string {
	if width <= 0 || ansi.StringWidth(s) <= width {
		return s
	}
	return ansi.Truncate(s, width, "…")
}

// TruncateMiddle is like Truncate but keeps mostly the end of s, where IDs and
// names tend to differ.
func TruncateMiddle(s string, width int) string {
	if width <= 0 || ansi.StringWidth(s) <= width {
		return s
	}
	head := ansi.Truncate(s, width/4, "") + "…"
	for cut := ansi.StringWidth(head+s) - width; cut < ansi.StringWidth(s); cut++ { // a wide character may straddle the cut
		if short := head + ansi.TruncateLeft(s, cut, ""); ansi.StringWidth(short) <= width {
			return short
		}
	}
	return head
}
