package recording

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/pingcap/tipb/go-tipb"
)

// Answer is what TiDB makes of a reply.  It leaves out what a store is free to choose: where chunks
// end, the order of hashed groups, the bytes behind a NULL, and the wording of messages.
type Answer struct {
	Encoding tipb.EncodeType
	Rows     []string
	Error    int32
	Warnings []int32
}

// DecodeReply decodes a tipb.SelectResponse.
func DecodeReply(plan *tipb.DAGRequest, reply []byte) (a Answer, err error) {
	var response tipb.SelectResponse
	if err := response.Unmarshal(reply); err != nil {
		return a, err
	}
	if response.Error != nil {
		return Answer{Error: response.Error.Code}, nil
	}
	for _, warning := range response.Warnings {
		a.Warnings = append(a.Warnings, warning.Code)
	}
	slices.Sort(a.Warnings)
	defer func() {
		if problem := recover(); problem != nil {
			err = fmt.Errorf("malformed rows: %v", problem)
		}
	}()
	types := outputTypes(plan)
	for _, chunk := range response.Chunks {
		for in := input(slices.Clip([]byte(chunk.RowsData))); len(in) > 0; {
			if a.Encoding = response.EncodeType; a.Encoding == tipb.EncodeType_TypeChunk {
				a.Rows = append(a.Rows, in.chunk(types)...)
			} else {
				a.Rows = append(a.Rows, in.datums(len(types)))
			}
		}
	}
	if slices.ContainsFunc(plan.Executors, func(e *tipb.Executor) bool { return e.Tp == tipb.ExecType_TypeAggregation }) {
		slices.Sort(a.Rows)
	}
	return a, nil
}

// outputTypes returns the MySQL type numbers of a plan's columns.
func outputTypes(plan *tipb.DAGRequest) []int32 {
	var types, output []int32
	for _, e := range plan.Executors {
		for _, c := range slices.Concat(e.TblScan.GetColumns(), e.IdxScan.GetColumns()) {
			types = append(types, c.Tp)
		}
		if computed := slices.Concat(e.Projection.GetExprs(), e.Aggregation.GetAggFunc(), e.Aggregation.GetGroupBy()); len(computed) > 0 {
			types = nil
			for _, expression := range computed {
				types = append(types, expression.FieldType.Tp)
			}
		}
	}
	for _, offset := range plan.OutputOffsets {
		output = append(output, types[offset])
	}
	return output
}

// input is the unread part of a chunk.  Reading past its end panics.
type input []byte

func (in *input) take(n int) []byte {
	taken := (*in)[:n]
	*in = (*in)[n:]
	return taken
}

func (in *input) uint32() int { return int(binary.LittleEndian.Uint32(in.take(4))) }

const decimalType = 246

// cellWidths gives the size in a chunk of each type that has a fixed one.
var cellWidths = map[int32]int{1: 8, 2: 8, 3: 8, 4: 4, 5: 8, 7: 8, 8: 8, 9: 8, 10: 8, 11: 8, 12: 8, 13: 8, decimalType: 40}

// chunk reads rows in the columnar encoding.
func (in *input) chunk(types []int32) []string {
	var rows []string
	for i, columnType := range types {
		count, nulls := in.uint32(), in.uint32()
		if i == 0 {
			rows = make([]string, count)
		}
		var present, offsets []byte
		if nulls > 0 {
			present = in.take((count + 7) / 8)
		}
		width := cellWidths[columnType]
		if width == 0 {
			offsets = in.take(8 * (count + 1))
		}
		for row := range rows {
			if offsets != nil {
				width = int(binary.LittleEndian.Uint64(offsets[8*row+8:]) - binary.LittleEndian.Uint64(offsets[8*row:]))
			}
			switch cell := in.take(width); {
			case present != nil && present[row/8]>>(row%8)&1 == 0:
				rows[row] += "NULL "
			case columnType == decimalType:
				rows[row] += decimalText(cell) + " "
			default:
				rows[row] += fmt.Sprintf("%x ", cell)
			}
		}
	}
	return rows
}

// decimalText prints MySQL's decimal structure: three digit counts, the sign, and words of nine digits.
func decimalText(cell []byte) string {
	whole, fraction, words := int(cell[0]), int(cell[1]), input(cell[4:])
	digits := func(count int) (text string) {
		for range (count + 8) / 9 {
			text += fmt.Sprintf("%09d", words.uint32())
		}
		return text
	}
	text := strings.TrimLeft(digits(whole), "0") + "." + digits(fraction)[:fraction]
	if cell[3] != 0 {
		text = "-" + text
	}
	return fmt.Sprintf("%s(%d)", text, cell[2])
}

// datums reads one row in the default encoding.
func (in *input) datums(count int) (row string) {
	for range count {
		row += fmt.Sprintf("%x ", in.take(1+datumSize((*in)[0], (*in)[1:])))
	}
	return row
}

// datumSize returns the size of what follows a datum's flag.
func datumSize(flag byte, b []byte) int {
	switch flag {
	case 0: // NULL
		return 0
	case 1: // Bytes in groups of eight, each followed by a marker.
		size := 9
		for b[size-1] == 0xff {
			size += 9
		}
		return size
	case 2: // Bytes after their length.
		length, size := binary.Varint(b)
		return size + int(length)
	case 3, 4, 5, 7: // Integers, a float, a duration.
		return 8
	case 6: // A decimal after its precision and scale.
		packed := func(digits byte) int { return int(digits/9*4 + (digits%9+1)/2) }
		return 2 + packed(b[0]-b[1]) + packed(b[1])
	case 8, 9: // Varints.
		_, size := binary.Uvarint(b)
		return size
	case 10:
		return 1 + jsonSize(b[0], b[1:])
	case 20: // A vector after its length.
		return 4 + 4*int(binary.LittleEndian.Uint32(b))
	}
	panic(fmt.Sprint("datum flag ", flag))
}

func jsonSize(jsonType byte, b []byte) int {
	switch jsonType {
	case 0x01, 0x03: // An object, an array.
		return int(binary.LittleEndian.Uint32(b[4:]))
	case 0x04: // A literal.
		return 1
	case 0x0c: // A string.
		length, size := binary.Uvarint(b)
		return size + int(length)
	case 0x0d: // An opaque value: its type, then like a string.
		return 1 + jsonSize(0x0c, b[1:])
	case 0x11: // A duration and its precision.
		return 12
	}
	return 8
}
