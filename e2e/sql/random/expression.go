package random

import (
	"fmt"
	"math/rand"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Expression is a filled template.
type Expression struct {
	Signature string
	SQL       string
	Columns   []*Column     // All that it reads, also through Nested.
	Nested    []*Expression // The arguments that are filled templates themselves.
}

// Generator fills templates with the columns of a table, constants and other templates.
type Generator struct {
	families    *Families
	table       *Table
	bySignature map[string][]Template
	byResult    map[string][]Template
}

// NewGenerator uses only the given templates, for nested calls too.
func NewGenerator(f *Families, table *Table, templates []Template) *Generator {
	g := &Generator{f, table, map[string][]Template{}, map[string][]Template{}}
	for _, t := range templates {
		g.bySignature[t.Signature] = append(g.bySignature[t.Signature], t)
		if !f.Inexact[t.Signature] {
			g.byResult[t.result] = append(g.byResult[t.result], t)
		}
	}
	return g
}

// Generate returns an expression for the signature, with calls nested up to depth levels below it.
func (g *Generator) Generate(r *rand.Rand, signature string, depth int) *Expression {
	return g.fill(r, pick(r, g.bySignature[signature]), depth)
}

var placeholder = regexp.MustCompile(`\{([a-z][a-z0-9_|]*)(!?)\}`)

func (g *Generator) fill(r *rand.Rand, t Template, depth int) *Expression {
	var e *Expression
	// TiDB would fold an expression without columns into a constant.
	for attempt := 0; attempt < 50 && (e == nil || len(e.Columns) == 0); attempt++ {
		e = &Expression{Signature: t.Signature}
		e.SQL = placeholder.ReplaceAllStringFunc(expandMacros(r, t.sql), func(match string) string {
			m := placeholder.FindStringSubmatch(match)
			return g.argument(r, e, pick(r, strings.Split(m[1], "|")), m[2] == "!", depth)
		})
	}
	return e
}

func (g *Generator) argument(r *rand.Rand, e *Expression, name string, constant bool, depth int) string {
	for g.families.aliases[name] != nil {
		name = pick(r, g.families.aliases[name])
	}
	name, number := splitTypeNumber(name)
	p := g.families.pool(name)
	if constant || len(p.Types) == 0 || (number == 0 && r.Intn(5) == 0) {
		return p.Constant(r)
	}
	if inner := g.byResult[name]; number == 0 && depth > 0 && len(inner) > 0 && r.Intn(3) > 0 {
		nested := g.fill(r, pick(r, inner), depth-1)
		e.Nested = append(e.Nested, nested)
		e.read(nested.Columns...)
		return "(" + nested.SQL + ")"
	}
	if number == 0 {
		number = 1 + r.Intn(len(p.Types))
		// Prefer the twin of a column in use: its values are often equal, and its collation fits.
		if i := slices.IndexFunc(e.Columns, func(c *Column) bool { return c.Pool == p }); i >= 0 && r.Intn(3) > 0 {
			number = 1 + slices.Index(p.Types, e.Columns[i].Type)
		}
	}
	column := g.table.Column(fmt.Sprintf("%s_%da", name, number))
	if slices.Contains(e.Columns, column) || (len(e.Columns) > 0 && r.Intn(2) == 0) {
		column = g.table.Column(fmt.Sprintf("%s_%db", name, number))
	}
	e.read(column)
	return column.Name
}

func (e *Expression) read(columns ...*Column) {
	for _, c := range columns {
		if !slices.Contains(e.Columns, c) {
			e.Columns = append(e.Columns, c)
		}
	}
}

// splitTypeNumber splits "dec_2" into the pool and the number of one of its types; 0 means any.
func splitTypeNumber(name string) (string, int) {
	pool, suffix, _ := strings.Cut(name, "_")
	number, _ := strconv.Atoi(suffix)
	return pool, number
}
