package released

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// Pack writes the named files and folders of dir to a .tar.gz file, without owners or times.  It
// leaves out RocksDB's diagnostic logs, which describe the machine.
func Pack(archive, dir string, names []string) error {
	var packed bytes.Buffer
	zip, err := gzip.NewWriterLevel(&packed, gzip.BestCompression)
	if err != nil {
		return err
	}
	out, root := tar.NewWriter(zip), os.DirFS(dir)
	add := func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.Name() == "LOG" || strings.HasPrefix(entry.Name(), "LOG.old") {
			return err
		}
		if entry.IsDir() {
			return out.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: path + "/", Mode: 0o755})
		}
		content, err := fs.ReadFile(root, path)
		if err != nil {
			return err
		}
		if err := out.WriteHeader(&tar.Header{Name: path, Mode: 0o644, Size: int64(len(content))}); err != nil {
			return err
		}
		_, err = out.Write(content)
		return err
	}
	for _, name := range names {
		if err := fs.WalkDir(root, name, add); err != nil {
			return err
		}
	}
	if err := errors.Join(out.Close(), zip.Close()); err != nil {
		return err
	}
	return os.WriteFile(archive, packed.Bytes(), 0o644)
}

// Unpack extracts what Pack wrote into dir.
func Unpack(archive, dir string) error {
	packed, err := os.ReadFile(archive)
	if err != nil {
		return err
	}
	zip, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return err
	}
	for in := tar.NewReader(zip); ; {
		header, err := in.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		if err := extract(header, in, dir); err != nil {
			return err
		}
	}
}

func extract(header *tar.Header, in io.Reader, dir string) error {
	if !filepath.IsLocal(header.Name) {
		return fmt.Errorf("the archive names a path outside its folder: %s", header.Name)
	}
	path := filepath.Join(dir, header.Name)
	if header.Typeflag == tar.TypeDir {
		return os.MkdirAll(path, 0o755)
	}
	content, err := io.ReadAll(in)
	if err != nil {
		return err
	}
	return os.WriteFile(path, content, 0o644)
}
