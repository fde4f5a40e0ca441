package testbed

import (
	"crypto/tls"
	"encoding/json"
	"io"
	"log"
	"net/http"
	"time"
)

// What a cloud runs beside Kubernetes is played by goroutines of this program, until Stop.

// fields is a JSON object.
type fields = map[string]any

// metadata is the part of an object's metadata that matters here.
type metadata struct {
	Name, Namespace, UID string
	Labels, Annotations  map[string]string
}

// control calls act for each object under path that exists, appears, changes or is deleted.  After an
// error it starts over with all objects.
func control[T any](c *Cluster, path string, act func(object T, deleted bool) error) {
	c.helpers.Go(func() {
		for c.running.Err() == nil {
			watch(c, path, act)
			select { // The API server may be away for a while.
			case <-c.running.Done():
			case <-time.After(200 * time.Millisecond):
			}
		}
	})
}

// watch returns when the stream ends or act fails.
func watch[T any](c *Cluster, path string, act func(object T, deleted bool) error) {
	request, err := http.NewRequestWithContext(c.running, "GET", "https://"+ControlIP+":6443"+path+"?watch=true", nil)
	if err != nil {
		return
	}
	reply, err := (&http.Client{Transport: c.client.Transport}).Do(request)
	if err != nil {
		return
	}
	defer reply.Body.Close()
	for events := json.NewDecoder(reply.Body); ; {
		var event struct {
			Type   string
			Object T
		}
		if events.Decode(&event) != nil || event.Type == "ERROR" || act(event.Object, event.Type == "DELETED") != nil {
			return
		}
	}
}

// serveHTTPS serves on a port of ControlIP, with the API server's certificate, which is valid for that address.
func (c *Cluster) serveHTTPS(address string, handler http.Handler) error {
	pair, err := tls.LoadX509KeyPair(c.cert("kube-apiserver"), c.key("kube-apiserver"))
	if err != nil {
		return err
	}
	listener, err := tls.Listen("tcp", address, &tls.Config{Certificates: []tls.Certificate{pair}})
	if err != nil {
		return err
	}
	server := &http.Server{Handler: handler, ErrorLog: log.New(io.Discard, "", 0)}
	c.helpers.Go(func() { _ = server.Serve(listener) })
	c.closeAtStop(server)
	return nil
}

func (c *Cluster) closeAtStop(closer io.Closer) {
	c.helpers.Go(func() {
		<-c.running.Done()
		closer.Close()
	})
}
