package main

import (
	"context"
	"fmt"
)

// holdFormat leaves PD with a hold on the cluster format.  The servers record the format by themselves.
func (w *writer) holdFormat(context.Context) error {
	if w.format < 8 {
		return nil
	}
	w.PD.Running["/pd/api/v1/cluster/format"] = fmt.Appendf(nil, `{"format":%d,"held":true}`, w.format)
	return w.c.Admin("POST", "/pd/api/v1/cluster/format/hold", "", nil)
}
