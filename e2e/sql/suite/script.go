package suite

import (
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// command is a directive with its argument, or a statement if the directive is "".
type command struct{ directive, text string }

var (
	dashDirective  = regexp.MustCompile(`^--\s*(\w+)\s*(.*)`)
	plainDirective = regexp.MustCompile(`^(connect|connection|disconnect)\b\s*(.*);`)
	statementEnd   = regexp.MustCompile(`;$|;\s*(#|--|/\*)[^'"]*$`)
	substitution   = regexp.MustCompile(`/((?:\\.|[^/])*)/((?:\\.|[^/])*)/`)
)

func parse(script string) []command {
	var commands []command
	var pending []string
	for line := range strings.SplitSeq(script, "\n") {
		line = strings.Trim(line, " \t\r")
		if m := dashDirective.FindStringSubmatch(line); m != nil && pending == nil {
			commands = append(commands, command{strings.ToLower(m[1]), m[2]})
		}
		if line == "" || line[0] == '#' || strings.HasPrefix(line, "--") {
			continue
		}
		if pending = append(pending, line); !statementEnd.MatchString(line) {
			continue
		}
		c := command{"", strings.Join(pending, "\n")}
		if m := plainDirective.FindStringSubmatch(c.text); m != nil {
			c = command{m[1], m[2]}
		}
		commands, pending = append(commands, c), nil
	}
	return commands
}

// interpreter runs the commands of one script.  All its connections go to addr, whatever host they name.
type interpreter struct {
	addr    string
	files   fs.FS
	clients map[string]*client
	current *client
	enabled map[string]bool   // By enable_X and disable_X.
	next    map[string]string // Directives for the next statement.
}

// execute returns what a command prints.
func (in *interpreter) execute(c command) (string, error) {
	name := strings.Trim(c.text, "; ")
	switch switchName := c.directive[strings.Index(c.directive, "_")+1:]; c.directive {
	case "":
		defer clear(in.next)
		output, err := in.statement(c.text)
		return c.text + "\n" + output, err
	case "echo":
		return c.text + "\n", nil
	case "connect":
		a := append(strings.Split(strings.Trim(name, "()"), ","), "", "", "", "")
		for i := range a {
			a[i] = strings.TrimSpace(a[i])
		}
		return "", in.connect(a[0], a[2], a[3], a[4])
	case "connection", "disconnect":
		if in.current = in.clients[name]; in.current == nil {
			return "", fmt.Errorf("no connection %s", name)
		}
		if c.directive == "disconnect" {
			in.current.conn.Close()
			in.current = in.clients["default"]
		}
	case "enable_" + switchName, "disable_" + switchName:
		in.enabled[switchName] = strings.HasPrefix(c.directive, "enable")
	default:
		in.next[c.directive] = c.text
	}
	return "", nil
}

func (in *interpreter) connect(name, user, password, database string) error {
	c, err := dial(in.addr, user, password, database, in.files)
	if err == nil {
		in.clients[name], in.current = c, c
	}
	return err
}

func (in *interpreter) statement(text string) (string, error) {
	r, err := in.current.query(strings.TrimSuffix(text, ";"))
	if sent := sqlError(""); errors.As(err, &sent) {
		switch expected := strings.Split(in.next["error"], ","); {
		case strings.TrimSpace(expected[0]) == "0":
			return "", nil
		case len(expected) > 1:
			return "Got one of the listed errors\n", nil
		}
		return strings.ReplaceAll(in.substitute(sent.Error()), "\r", "") + "\n", nil
	}
	if err != nil || !in.enabled["result_log"] {
		return "", err
	}
	output := in.table(r)
	if in.enabled["info"] {
		output += r.info
	}
	if in.enabled["warnings"] {
		var warnings reply
		if warnings, err = in.current.query("show warnings"); len(warnings.rows) > 0 {
			slices.SortFunc(warnings.rows, slices.Compare)
			output += in.table(warnings)
		}
	}
	return output, err
}

func (in *interpreter) table(r reply) string {
	if r.names == nil {
		return ""
	}
	replacements := strings.Fields(in.next["replace_column"])
	for _, row := range r.rows {
		for i := range row {
			row[i] = in.substitute(row[i])
		}
		for i := 0; i+1 < len(replacements); i += 2 {
			if column, _ := strconv.Atoi(replacements[i]); column >= 1 && column <= len(row) {
				row[column-1] = replacements[i+1]
			}
		}
	}
	if _, sorted := in.next["sorted_result"]; sorted {
		key := func(cell string) string {
			if cell == "NULL" {
				return ""
			}
			return cell
		}
		slices.SortStableFunc(r.rows, func(a, b []string) int {
			return slices.CompareFunc(a, b, func(x, y string) int { return strings.Compare(key(x), key(y)) })
		})
	}
	var text strings.Builder
	for _, row := range append([][]string{r.names}, r.rows...) {
		text.WriteString(strings.Join(row, "\t") + "\n")
	}
	return text.String()
}

// substitute applies replace_regex.  A pattern that does not compile shows up as a difference.
func (in *interpreter) substitute(text string) string {
	for _, m := range substitution.FindAllStringSubmatch(in.next["replace_regex"], -1) {
		if pattern, err := regexp.Compile(m[1]); err == nil {
			text = pattern.ReplaceAllString(text, strings.ReplaceAll(m[2], `\/`, "/"))
		}
	}
	return text
}
