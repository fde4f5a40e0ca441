package suite

import (
	"slices"
	"testing"
)

func TestCompareFindsItsPlaceAfterADifference(t *testing.T) {
	commands := parse("# comment\n--sorted_result\nselect\n  1;\n--echo hello\nselect 2;\nselect 2;\nconnection a;\nselect 3;\n")
	recorded := "select\n1;\n1\nhello\nselect 2;\n2\nselect 2;\n2\nselect 3;\n3\n"
	outputs := []string{"", "select\n1;\n1\n", "hello\n", "select 2;\nx\ny\n", "select 2;\n2\n"}
	want := []Statement{
		{SQL: "select\n1;", Right: true},
		{SQL: "select 2;", Got: "x\ny\n", Want: "2\n"},
		{SQL: "select 2;", Right: true},
		{SQL: "select 3;", Got: "(not run)\n", Want: "3\n"},
	}
	if got := compare(commands, outputs, recorded); !slices.Equal(got, want) {
		t.Errorf("got %+v", got)
	}
}
