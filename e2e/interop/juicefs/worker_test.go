package juicefs

import (
	"fmt"
	"path"
	"strings"
	"syscall"
	"time"

	"github.com/juicedata/juicefs/pkg/meta"
)

// worker changes the volume and records each change in its part of the model. After the first
// error it does nothing more.
type worker struct {
	m     meta.Meta
	model tree
	err   error
}

func (w *worker) do(operation, name string, call func(meta.Context) syscall.Errno) {
	if w.err == nil {
		w.err = failure(call(meta.Background()), operation, name)
	}
}

// parent is the inode of the directory that holds name.
func (w *worker) parent(name string) meta.Ino {
	if dir := path.Dir(name); dir != "/" {
		return w.model[dir].Inode
	}
	return meta.RootInode
}

func (w *worker) mkdir(name string) {
	n := &node{Type: meta.TypeDirectory, Mode: 0o755}
	w.model[name] = n
	w.do("mkdir", name, func(ctx meta.Context) syscall.Errno {
		return w.m.Mkdir(ctx, w.parent(name), path.Base(name), n.Mode, 0, 0, &n.Inode, &meta.Attr{})
	})
}

func (w *worker) create(name string, mode uint16) {
	n := &node{Type: meta.TypeFile, Mode: mode, Links: 1}
	w.model[name] = n
	w.do("create", name, func(ctx meta.Context) syscall.Errno {
		errno := w.m.Create(ctx, w.parent(name), path.Base(name), mode, 0, syscall.O_EXCL, &n.Inode, &meta.Attr{})
		if errno != 0 {
			return errno
		}
		return w.m.Close(ctx, n.Inode)
	})
}

// appendSlice extends the file by size bytes, which must fit into one chunk.
func (w *worker) appendSlice(name string, size uint32) {
	n, slice := w.model[name], meta.Slice{Size: size, Len: size}
	index, offset := uint32(n.Length/meta.ChunkSize), uint32(n.Length%meta.ChunkSize)
	w.do("write", name, func(ctx meta.Context) syscall.Errno {
		if errno := w.m.NewSlice(ctx, &slice.Id); errno != 0 {
			return errno
		}
		return w.m.Write(ctx, n.Inode, index, offset, slice, time.Now())
	})
	if offset == 0 {
		n.Chunks = append(n.Chunks, nil)
	}
	n.Chunks[index] = append(n.Chunks[index], slice)
	n.Length += uint64(size)
}

func (w *worker) setXattrs(name string, xattrs map[string]string) {
	n := w.model[name]
	n.Xattrs = xattrs
	for key, value := range xattrs {
		w.do("setxattr", name, func(ctx meta.Context) syscall.Errno {
			return w.m.SetXattr(ctx, n.Inode, key, []byte(value), 0)
		})
	}
}

func (w *worker) symlink(name, target string) {
	n := &node{Type: meta.TypeSymlink, Mode: 0o777, Target: target}
	w.model[name] = n
	w.do("symlink", name, func(ctx meta.Context) syscall.Errno {
		return w.m.Symlink(ctx, w.parent(name), path.Base(name), target, &n.Inode, &meta.Attr{})
	})
}

func (w *worker) link(from, to string) {
	n := w.model[from]
	n.Links++
	w.model[to] = n
	w.do("link", to, func(ctx meta.Context) syscall.Errno {
		return w.m.Link(ctx, n.Inode, w.parent(to), path.Base(to), &meta.Attr{})
	})
}

// rename moves a file, replacing the one at `to` if there is any.
func (w *worker) rename(from, to string) {
	if replaced := w.model[to]; replaced != nil {
		replaced.Links--
	}
	w.model[to] = w.model[from]
	delete(w.model, from)
	w.do("rename", from, func(ctx meta.Context) syscall.Errno {
		return w.m.Rename(ctx, w.parent(from), path.Base(from), w.parent(to), path.Base(to), 0, new(meta.Ino), &meta.Attr{})
	})
}

func (w *worker) unlink(name string) {
	w.model[name].Links--
	delete(w.model, name)
	w.do("unlink", name, func(ctx meta.Context) syscall.Errno {
		return w.m.Unlink(ctx, w.parent(name), path.Base(name))
	})
}

// removeAll removes a directory with everything in it.
func (w *worker) removeAll(dir string) {
	for name, n := range w.model {
		if strings.HasPrefix(name, dir+"/") {
			n.Links--
			delete(w.model, name)
		}
	}
	delete(w.model, dir)
	w.do("remove", dir, func(ctx meta.Context) syscall.Errno {
		return w.m.Remove(ctx, w.parent(dir), path.Base(dir), true, 4, new(uint64))
	})
}

// populate creates files below home and changes most of them in one way or another. The first link
// and rename go to /shared, where they conflict with those of other clients.
func (w *worker) populate(home string, files int) {
	const filesPerDirectory = 40
	file := func(i int) string { return fmt.Sprintf("%s/%d/file-%d", home, i/filesPerDirectory, i) }
	w.mkdir(home)
	for i := range files {
		name, elsewhere := file(i), fmt.Sprintf("%s/moved-%d", home, i)
		if i < 20 {
			elsewhere = fmt.Sprintf("/shared%s-%d", home, i)
		}
		if i%filesPerDirectory == 0 {
			w.mkdir(path.Dir(name))
		}
		w.create(name, 0o600|uint16(i%64))
		switch i % 20 {
		case 0, 10:
			w.appendSlice(name, meta.ChunkSize)
			w.appendSlice(name, uint32(1+i))
			w.appendSlice(name, 4096)
		case 1, 11:
			w.setXattrs(name, map[string]string{"user.short": name, "user.long": strings.Repeat(name, 100)})
		case 2:
			w.symlink(name+".symlink", name)
		case 3:
			w.link(file(i-3), elsewhere)
		case 4:
			w.rename(name, elsewhere)
		case 12:
			w.rename(name, file(i-2))
		case 13:
			w.unlink(name)
		}
	}
}
