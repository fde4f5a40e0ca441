package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestALeakGrowsAndASawtoothDoesNot(t *testing.T) {
	var leak, sawtooth []int
	for second := range 1440 {
		leak = append(leak, 100+second/30)
		sawtooth = append(sawtooth, 100+second%70)
	}
	require.True(t, grows(quarterMedians(leak)))
	require.False(t, grows(quarterMedians(sawtooth)))
}
