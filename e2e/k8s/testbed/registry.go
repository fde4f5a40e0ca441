package testbed

import (
	"archive/tar"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path"
	"strings"
	"time"
)

// With Options.PrivateRegistry, the image localhost/NAME:TAG is at Registry/NAME:TAG.
const (
	Registry         = ControlIP + ":5000"
	RegistryUser     = "testbed"
	RegistryPassword = "not-a-secret"
)

// provideImages loads Options.Images into the nodes, or serves them from the private registry.
func (c *Cluster) provideImages(ctx context.Context) error {
	if !c.Opts.PrivateRegistry {
		return c.Load(ctx, c.Opts.Images...)
	}
	r := registry{}
	for _, archive := range c.Opts.Images {
		if err := r.add(archive); err != nil {
			return fmt.Errorf("%s: %w", archive, err)
		}
	}
	return c.serveHTTPS(Registry, r)
}

// registry is the pulling half of the OCI distribution API: contents by URL path.
type registry map[string]content

type content struct {
	mediaType, digest string
	bytes             []byte
}

// add takes the images of an OCI archive.
func (r registry) add(archive string) error {
	files, err := readArchive(archive)
	if err != nil {
		return err
	}
	var index struct {
		Manifests []struct {
			MediaType, Digest string
			Annotations       map[string]string
		}
	}
	if err := json.Unmarshal(files["index.json"], &index); err != nil {
		return err
	}
	for _, image := range index.Manifests {
		name, tag, _ := strings.Cut(path.Base(image.Annotations["io.containerd.image.name"]), ":")
		for file, data := range files {
			if hash, ok := strings.CutPrefix(file, "blobs/sha256/"); ok {
				r["/v2/"+name+"/blobs/sha256:"+hash] = content{"application/octet-stream", "sha256:" + hash, data}
			}
		}
		manifest := content{image.MediaType, image.Digest, r["/v2/"+name+"/blobs/"+image.Digest].bytes}
		r["/v2/"+name+"/manifests/"+tag] = manifest
		r["/v2/"+name+"/manifests/"+image.Digest] = manifest
	}
	return nil
}

func readArchive(archive string) (map[string][]byte, error) {
	file, err := os.Open(archive)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	files := map[string][]byte{}
	for reader := tar.NewReader(file); ; {
		header, err := reader.Next()
		if errors.Is(err, io.EOF) {
			return files, nil
		}
		if err == nil {
			files[header.Name], err = io.ReadAll(reader)
		}
		if err != nil {
			return nil, err
		}
	}
}

func (r registry) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	if user, password, _ := request.BasicAuth(); user != RegistryUser || password != RegistryPassword {
		w.Header().Set("WWW-Authenticate", `Basic realm="testbed"`)
		http.Error(w, "authentication required", http.StatusUnauthorized)
		return
	}
	found, ok := r[request.URL.Path]
	if !ok {
		http.NotFound(w, request)
		return
	}
	w.Header().Set("Content-Type", found.mediaType)
	w.Header().Set("Docker-Content-Digest", found.digest)
	http.ServeContent(w, request, "", time.Time{}, bytes.NewReader(found.bytes))
}
