package suite

import (
	"bufio"
	"bytes"
	"crypto/sha1"
	"crypto/subtle"
	"encoding/binary"
	"fmt"
	"io"
	"io/fs"
	"net"
	"path"
	"slices"
	"time"
)

const (
	statementTimeout = 3 * time.Minute
	maxPacket        = 1<<24 - 1
	// Protocol 4.1 with a database, local files, several statements and results, and a named plugin.
	capabilities = 0xba28d
	moreResults  = 8

	// The session in which the suite's results were recorded.
	sessionSettings = "set tidb_init_chunk_size=1, tidb_max_chunk_size=32, tidb_multi_statement_mode=1, " +
		"tidb_hash_join_concurrency=1, tidb_enable_pseudo_for_outdated_stats=0, tidb_enable_analyze_snapshot=1, " +
		"tidb_enable_clustered_index=int_only, time_zone='Asia/Shanghai'"
)

// sqlError is an error packet, worded as in the result files.
type sqlError string

func (e sqlError) Error() string { return string(e) }

// client speaks MySQL's text protocol.  The usual driver hides the info texts that result files hold.
type client struct {
	conn     net.Conn
	reader   *bufio.Reader
	sequence byte
	files    fs.FS // All that the server can ask for as a local file.
}

type reply struct {
	names []string // nil: no result set.
	rows  [][]string
	info  string
}

func dial(addr, user, password, database string, files fs.FS) (*client, error) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	c := &client{conn: conn, reader: bufio.NewReader(conn), files: files}
	if err = c.logIn(user, password, database); err == nil {
		_, err = c.query(sessionSettings)
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return c, nil
}

func (c *client) logIn(user, password, database string) error {
	c.conn.SetDeadline(time.Now().Add(statementTimeout))
	hello, err := c.read()
	if err != nil {
		return err
	}
	var proof []byte
	if password != "" {
		salt := hello[bytes.IndexByte(hello, 0)+5:]
		once := sha1.Sum([]byte(password))
		twice := sha1.Sum(once[:])
		mask := sha1.Sum(slices.Concat(salt[:8], salt[27:39], twice[:]))
		proof = make([]byte, sha1.Size)
		subtle.XORBytes(proof, once[:], mask[:])
	}
	const utf8mb4GeneralCI = 45
	packet := binary.LittleEndian.AppendUint32(nil, capabilities)
	packet = append(binary.LittleEndian.AppendUint32(packet, maxPacket), utf8mb4GeneralCI)
	packet = slices.Concat(packet, make([]byte, 23), []byte(user), []byte{0, byte(len(proof))}, proof,
		[]byte(database+"\x00mysql_native_password\x00"))
	if err := c.write(packet); err != nil {
		return err
	}
	_, err = c.read()
	return err
}

func (c *client) query(statement string) (reply, error) {
	const comQuery = "\x03"
	c.conn.SetDeadline(time.Now().Add(statementTimeout))
	c.sequence = 0
	var r reply
	err := c.write([]byte(comQuery + statement))
	for more := true; more && err == nil; {
		more, err = c.readResult(&r)
	}
	return r, err
}

// readResult adds one result to r, and tells whether another follows.
func (c *client) readResult(r *reply) (bool, error) {
	packet, err := c.read()
	if err != nil {
		return false, err
	}
	switch packet[0] {
	case 0xfb:
		return true, c.sendFile(string(packet[1:]))
	case 0:
		affected, rest := number(packet[1:])
		_, rest = number(rest)
		r.info = fmt.Sprintf("affected rows: %d\ninfo: %s\n", affected, append(cells(rest[4:]), "")[0])
		return rest[0]&moreResults != 0, nil
	}
	r.names = nil
	if _, err := c.readRows(func(column []byte) { r.names = append(r.names, cells(column[:len(column)-13])[4]) }); err != nil {
		return false, err
	}
	return c.readRows(func(row []byte) { r.rows = append(r.rows, cells(row)) })
}

// readRows reads up to an EOF packet, and tells whether another result follows.
func (c *client) readRows(visit func([]byte)) (bool, error) {
	for {
		packet, err := c.read()
		if err != nil {
			return false, err
		}
		if packet[0] == 0xfe && len(packet) < 9 {
			return packet[3]&moreResults != 0, nil
		}
		visit(packet)
	}
}

// sendFile sends a file that does not exist as an empty one.
func (c *client) sendFile(name string) error {
	content, _ := fs.ReadFile(c.files, path.Clean(name))
	for part := range slices.Chunk(content, 1<<20) {
		if err := c.write(part); err != nil {
			return err
		}
	}
	return c.write(nil)
}

func (c *client) write(payload []byte) error {
	header := binary.LittleEndian.AppendUint32(nil, uint32(len(payload))|uint32(c.sequence)<<24)
	c.sequence++
	_, err := c.conn.Write(append(header, payload...))
	return err
}

func (c *client) read() ([]byte, error) {
	var packet []byte
	for size := maxPacket; size == maxPacket; {
		var header [4]byte
		if _, err := io.ReadFull(c.reader, header[:]); err != nil {
			return nil, err
		}
		size, c.sequence = int(binary.LittleEndian.Uint32(header[:])&maxPacket), header[3]+1
		packet = append(packet, make([]byte, size)...)
		if _, err := io.ReadFull(c.reader, packet[len(packet)-size:]); err != nil {
			return nil, err
		}
	}
	if packet[0] == 0xff {
		return nil, sqlError(fmt.Sprintf("Error %d (%s): %s", binary.LittleEndian.Uint16(packet[1:]), packet[4:9], packet[9:]))
	}
	return packet, nil
}

// number decodes a length-encoded integer.
func number(b []byte) (uint64, []byte) {
	width := map[byte]int{0xfc: 2, 0xfd: 3, 0xfe: 8}[b[0]]
	if width == 0 {
		return uint64(b[0]), b[1:]
	}
	var padded [8]byte
	copy(padded[:], b[1:1+width])
	return binary.LittleEndian.Uint64(padded[:]), b[1+width:]
}

// cells decodes length-encoded strings.
func cells(b []byte) []string {
	var list []string
	for len(b) > 0 {
		if b[0] == 0xfb {
			list, b = append(list, "NULL"), b[1:]
			continue
		}
		size, rest := number(b)
		list, b = append(list, string(rest[:size])), rest[size:]
	}
	return list
}
