package juicefs

import (
	"fmt"
	"maps"
	"path"
	"reflect"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/juicedata/juicefs/pkg/meta"
	"golang.org/x/sync/errgroup"
)

// node is what the test knows about one inode. Hard links share a node.
type node struct {
	Inode  meta.Ino
	Type   uint8
	Mode   uint16
	Links  uint32 // Of files only, like Length and Chunks.
	Length uint64
	Chunks [][]meta.Slice
	Target string
	Xattrs map[string]string
}

// tree maps the absolute path of everything below the root to its node.
type tree map[string]*node

// failure adds the operation and its path to an error number, and is nil for success.
func failure(errno syscall.Errno, operation, name string) error {
	if errno == 0 {
		return nil
	}
	return fmt.Errorf("%s %s: %w", operation, name, errno)
}

// readTree lists the whole volume and reads every node.
func readTree(m meta.Meta) (tree, error) {
	var (
		group errgroup.Group
		mu    sync.Mutex // Guards found.
		found = tree{}
		list  func(dir string, inode meta.Ino) error
	)
	list = func(dir string, inode meta.Ino) error {
		var entries []*meta.Entry
		if errno := m.Readdir(meta.Background(), inode, 1, &entries); errno != 0 {
			return failure(errno, "list", dir)
		}
		for _, entry := range entries[2:] { // After "." and "..".
			name := path.Join(dir, string(entry.Name))
			n, errno := readNode(m, entry)
			if errno != 0 {
				return failure(errno, "read", name)
			}
			mu.Lock()
			found[name] = n
			mu.Unlock()
			if n.Type == meta.TypeDirectory {
				group.Go(func() error { return list(name, n.Inode) })
			}
		}
		return nil
	}
	group.Go(func() error { return list("/", meta.RootInode) })
	return found, group.Wait()
}

func readNode(m meta.Meta, entry *meta.Entry) (*node, syscall.Errno) {
	n := &node{Inode: entry.Inode, Type: entry.Attr.Typ, Mode: entry.Attr.Mode}
	switch n.Type {
	case meta.TypeSymlink:
		var target []byte
		errno := m.ReadLink(meta.Background(), n.Inode, &target)
		n.Target = string(target)
		return n, errno
	case meta.TypeFile:
		n.Links, n.Length = entry.Attr.Nlink, entry.Attr.Length
		for index := uint32(0); uint64(index)*meta.ChunkSize < n.Length; index++ {
			var chunk []meta.Slice
			if errno := m.Read(meta.Background(), n.Inode, index, &chunk); errno != 0 {
				return nil, errno
			}
			n.Chunks = append(n.Chunks, chunk)
		}
	}
	return n, readXattrs(m, n)
}

func readXattrs(m meta.Meta, n *node) syscall.Errno {
	var names []byte
	if errno := m.ListXattr(meta.Background(), n.Inode, &names); errno != 0 || len(names) == 0 {
		return errno
	}
	n.Xattrs = map[string]string{}
	for name := range strings.SplitSeq(strings.TrimSuffix(string(names), "\x00"), "\x00") {
		var value []byte
		if errno := m.GetXattr(meta.Background(), n.Inode, name, &value); errno != 0 {
			return errno
		}
		n.Xattrs[name] = string(value)
	}
	return 0
}

// requireTree ends the test unless the volume holds exactly what the model does.
func requireTree(t *testing.T, m meta.Meta, model tree) {
	t.Helper()
	got, err := readTree(m)
	must(t, err)
	all := maps.Clone(got)
	maps.Copy(all, model)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if !reflect.DeepEqual(got[name], model[name]) {
			t.Fatalf("%s is %+v, want %+v (%d entries, want %d)", name, got[name], model[name], len(got), len(model))
		}
	}
}
