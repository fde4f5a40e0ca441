package statuspage

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"e2e/process/cluster"
)

type object = map[string]any

// browser is a headless Chromium, driven through the W3C WebDriver protocol.
type browser struct {
	t   *testing.T
	url string // Of the session.
}

func startBrowser(t *testing.T) *browser {
	chromium, err := exec.LookPath("chromium")
	require.NoError(t, err, "run `make test-monitoring`")
	address, err := cluster.FreeAddr()
	require.NoError(t, err)
	_, port, _ := net.SplitHostPort(address)
	// The name of t.TempDir can be too long for Chromium's sockets.
	dir, err := os.MkdirTemp("", "chromium")
	require.NoError(t, err)
	t.Cleanup(func() { await(t, "Chromium to release its files", func() error { return os.RemoveAll(dir) }) })
	driver := cluster.Command("chromedriver", dir, "chromedriver", "--port="+port)
	driver.SetEnv("HOME="+dir, "TMPDIR="+dir)
	require.NoError(t, driver.Start())
	group := driver.Pid()
	t.Cleanup(func() { _ = syscall.Kill(-group, syscall.SIGKILL) })

	b := &browser{t, "http://" + address}
	await(t, "chromedriver", func() error { return b.call("GET", "/status", nil, nil) })
	// With the pipe, Chromium ends when the driver does, even if the test is killed.
	args := []string{"--headless", "--remote-debugging-pipe", "--disable-gpu", "--disable-quic", "--no-first-run",
		"--disable-background-networking", "--disable-component-update", "--disable-sync", "--disable-dev-shm-usage",
		"--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--window-size=1280,1500"}
	if os.Geteuid() == 0 {
		args = append(args, "--no-sandbox")
	}
	var session struct{ SessionID string }
	require.NoError(t, b.call("POST", "/session", object{"capabilities": object{"alwaysMatch": object{
		"goog:chromeOptions": object{"binary": chromium, "args": args},
		"goog:loggingPrefs":  object{"browser": "WARNING"},
	}}}, &session))
	b.url += "/session/" + session.SessionID
	t.Cleanup(func() { _ = b.call("DELETE", "", nil, nil) })
	t.Cleanup(b.expectCleanConsole)
	return b
}

func (b *browser) call(method, path string, body object, into any) error {
	var text []byte
	if body != nil {
		text, _ = json.Marshal(body)
	}
	request, err := http.NewRequest(method, b.url+path, strings.NewReader(string(text)))
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	var reply struct{ Value json.RawMessage }
	if err := json.NewDecoder(response.Body).Decode(&reply); err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %.500s", path, reply.Value)
	}
	if into == nil {
		return nil
	}
	return json.Unmarshal(reply.Value, into)
}

func (b *browser) open(url string) {
	b.t.Helper()
	require.NoError(b.t, b.call("POST", "/url", object{"url": url}, nil))
}

// eval returns the value of a JavaScript expression.
func (b *browser) eval(expression string) (value any) {
	b.t.Helper()
	require.NoError(b.t, b.call("POST", "/execute/sync", object{"script": "return " + expression, "args": []any{}}, &value))
	return value
}

// shows tells whether the element has all these texts.
func (b *browser) shows(selector string, texts ...string) error {
	shown := fmt.Sprint(b.eval(fmt.Sprintf("document.querySelector(%q)?.innerText", selector)))
	for _, text := range texts {
		if !strings.Contains(shown, text) {
			return fmt.Errorf("no %q in %q", text, shown)
		}
	}
	return nil
}

func (b *browser) awaitText(selector string, texts ...string) {
	b.t.Helper()
	await(b.t, selector, func() error { return b.shows(selector, texts...) })
}

// click tries again if a refresh replaces the element.
func (b *browser) click(selector string) {
	b.t.Helper()
	await(b.t, "a click on "+selector, func() error {
		var reference map[string]string
		err := b.call("POST", "/element", object{"using": "css selector", "value": selector}, &reference)
		for _, id := range reference {
			err = b.call("POST", "/element/"+id+"/click", object{}, nil)
		}
		return err
	})
}

// emulate sets the width of the page and the colour scheme.
func (b *browser) emulate(width int, scheme string) {
	for command, params := range map[string]object{
		"Emulation.setDeviceMetricsOverride": {"width": width, "height": 1400, "deviceScaleFactor": 1, "mobile": false},
		"Emulation.setEmulatedMedia":         {"features": []object{{"name": "prefers-color-scheme", "value": scheme}}},
	} {
		require.NoError(b.t, b.call("POST", "/goog/cdp/execute", object{"cmd": command, "params": params}, nil))
	}
}

func (b *browser) screenshot(name string) {
	if *screenshots == "" {
		return
	}
	var png []byte
	require.NoError(b.t, b.call("GET", "/screenshot", nil, &png))
	require.NoError(b.t, os.WriteFile(*screenshots+"/"+name+".png", png, 0o644))
}

// expectCleanConsole fails on exceptions and on violations of the content security policy.
func (b *browser) expectCleanConsole() {
	var entries []struct{ Source, Message string }
	require.NoError(b.t, b.call("POST", "/se/log", object{"type": "browser"}, &entries))
	for _, entry := range entries {
		if entry.Source != "network" || !strings.Contains(entry.Message, "/api/") {
			b.t.Errorf("console: %s", entry.Message)
		}
	}
}

func await(t *testing.T, what string, f func() error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), *patience)
	defer cancel()
	require.NoError(t, cluster.Poll(ctx, what, f))
}
