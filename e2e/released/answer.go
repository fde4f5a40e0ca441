package released

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"slices"

	"e2e/process/cluster"
)

// CheckAnswer returns an error unless PD's answer at path contains want.  An answer may have more
// fields and more list elements than want, in any order.
func CheckAnswer(c *cluster.Cluster, path string, want json.RawMessage) error {
	var got json.RawMessage
	if err := c.Admin("GET", path, "", &got); err != nil {
		return err
	}
	var gotValue, wantValue any
	if err := errors.Join(decode(got, &gotValue), decode(want, &wantValue)); err != nil {
		return err
	}
	if !contains(gotValue, wantValue) {
		return fmt.Errorf("%s: want %s within %s", path, want, got)
	}
	return nil
}

// decode keeps all digits of timestamps and ids.
func decode(text []byte, into *any) error {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	return decoder.Decode(into)
}

func contains(got, want any) bool {
	switch want := want.(type) {
	case map[string]any:
		object, ok := got.(map[string]any)
		for key, value := range want {
			ok = ok && contains(object[key], value)
		}
		return ok
	case []any:
		list, ok := got.([]any)
		for _, value := range want {
			ok = ok && slices.ContainsFunc(list, func(element any) bool { return contains(element, value) })
		}
		return ok
	case json.Number: // 3 equals 3.0.
		number, _ := got.(json.Number)
		a, ok := new(big.Rat).SetString(number.String())
		b, _ := new(big.Rat).SetString(want.String())
		return ok && a.Cmp(b) == 0
	}
	return got == want
}
