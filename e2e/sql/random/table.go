package random

import (
	"fmt"
	"hash/fnv"
	"math/rand"
	"regexp"
	"strconv"
	"strings"
)

// Column is a column of a Table.  Each type of each pool has two: POOL_Na and POOL_Nb.
type Column struct {
	Name     string
	Type     string
	Pool     *Pool
	Literals []string // By row.
}

// Table holds random values of every pool.  Row i has n = i and the primary key id = 2i, so that a
// range of one row is not planned as a point read.  The first quarter of the rows has no edge values.
type Table struct {
	Rows    int
	Columns []*Column
}

// NewTable draws the values.  A pool's values depend only on the seed and on that pool.
func NewTable(f *Families, seed int64, rows int) *Table {
	t := &Table{Rows: rows}
	for _, p := range f.Pools {
		hash := fnv.New32()
		hash.Write([]byte(p.Name))
		r := rand.New(rand.NewSource(seed + int64(hash.Sum32())))
		for i, sqlType := range p.Types {
			a := &Column{Name: fmt.Sprintf("%s_%da", p.Name, i+1), Type: sqlType, Pool: p}
			b := &Column{Name: fmt.Sprintf("%s_%db", p.Name, i+1), Type: sqlType, Pool: p}
			for row := range rows {
				first, second := p.literal(r, row >= rows/4), p.literal(r, row >= rows/4)
				if r.Intn(8) == 0 {
					second = first
				}
				a.Literals, b.Literals = append(a.Literals, first), append(b.Literals, second)
			}
			t.Columns = append(t.Columns, a, b)
		}
	}
	return t
}

// Column finds a column by name; nil if there is none.
func (t *Table) Column(name string) *Column {
	for _, c := range t.Columns {
		if c.Name == name {
			return c
		}
	}
	return nil
}

// LoadSettings lets a session store zero and invalid dates.
const LoadSettings = "set sql_mode = 'ALLOW_INVALID_DATES', time_zone = '+00:00'"

// Create returns the statement that creates a table of some columns.
func Create(name string, columns []*Column, keys ...string) string {
	parts := []string{"id int primary key", "n int"}
	for _, c := range columns {
		parts = append(parts, c.Name+" "+c.Type)
	}
	return fmt.Sprintf("create table %s (%s)", name, strings.Join(append(parts, keys...), ", "))
}

// Insert returns the statement that inserts rows [from, to).  It needs LoadSettings.
func Insert(name string, columns []*Column, from, to int) string {
	var rows []string
	for row := from; row < to; row++ {
		cells := []string{strconv.Itoa(2 * row), strconv.Itoa(row)}
		for _, c := range columns {
			cells = append(cells, c.Literals[row])
		}
		rows = append(rows, "("+strings.Join(cells, ", ")+")")
	}
	return fmt.Sprintf("insert ignore into %s values %s", name, strings.Join(rows, ", "))
}

// Range returns the condition that selects rows [from, to).
func Range(from, to int) string { return fmt.Sprintf("id between %d and %d", 2*from, 2*to-1) }

func (p *Pool) literal(r *rand.Rand, withEdges bool) string {
	switch {
	case len(p.Types) > 0 && r.Intn(14) == 0:
		return "NULL"
	case withEdges && len(p.edges) > 0 && r.Intn(2) == 0:
		return expandMacros(r, pick(r, p.edges))
	}
	return expandMacros(r, pick(r, p.values))
}

// Constant returns a random constant of the pool's type.
func (p *Pool) Constant(r *rand.Rand) string {
	literal := p.literal(r, true)
	if literal == "NULL" || len(p.constants) == 0 {
		return literal
	}
	return strings.Replace(pick(r, p.constants), "?", literal, 1)
}

var macro = regexp.MustCompile(`<(?:(\d+)-(\d+)|#(\d+)|\*(\d+):([^>]+))>`)

func expandMacros(r *rand.Rand, text string) string {
	return macro.ReplaceAllStringFunc(text, func(match string) string {
		m := macro.FindStringSubmatch(match)
		number := func(i int) int { n, _ := strconv.Atoi(m[i]); return n }
		switch {
		case m[1] != "":
			return strconv.Itoa(number(1) + r.Intn(number(2)-number(1)+1))
		case m[3] != "":
			return word(r, number(3), "0123456789")
		}
		return word(r, number(4), m[5])
	})
}

func word(r *rand.Rand, maxLength int, alphabet string) string {
	letters := make([]rune, 1+r.Intn(maxLength))
	for i := range letters {
		letters[i] = pick(r, []rune(alphabet))
	}
	return string(letters)
}

func pick[T any](r *rand.Rand, from []T) T { return from[r.Intn(len(from))] }
