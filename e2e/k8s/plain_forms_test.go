package k8s

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	pluginPage    = "docs/reference/kubectl-plugin.md"
	formVariables = "CLUSTER=basic STORE=basic-tikv-0 MEMBER=basic-pd-0 LOST='basic-tikv-1 basic-tikv-2'\n"
)

// changingForms has, for each block of a chapter, the arguments with which the plugin does the same.
var changingForms = map[string][]string{
	"decommission": {"$STORE", "$MEMBER"}, "evict": {"$STORE"}, "cancel": {"$STORE"}, "restart": {"$CLUSTER"},
	"pause": {""}, "resume": {""}, "stop": {""}, "start": {""}, "backup": {"--no-wait"}, "promote": {"$CLUSTER"},
	"recover-pd": {"$MEMBER --yes"}, "rebuild-pd": {"--yes"}, "recover-quorum": {"$LOST --dry-run", "$LOST --yes"},
}

// readingForms has the plugin's arguments, and what both it and the form print.
var readingForms = map[string]struct{ args, prints string }{
	"status": {"", `(?s)basic-pd-0.*basic-tikv-0`}, "stores": {"", `basic-tikv-0 `},
	"logs": {"$STORE", `\[(INFO|WARN)\]`}, "debug": {"", `"tikvstores"`},
}

// TestManualHasPlainForms covers the commands that the plugin has, and those that any message or page names.
func TestManualHasPlainForms(t *testing.T) {
	named := map[string]string{}
	find := func(pattern *regexp.Regexp, file string) {
		for _, match := range pattern.FindAllStringSubmatch(fileText(t, file), -1) {
			named[match[1]] = file
		}
	}
	find(regexp.MustCompile(`(?:app,\s+r,|add_subcommand\()\s*"([a-z-]+)"`), "../../operator/kubectl/main.cc")
	require.Len(t, named, len(changingForms)+len(readingForms)+1, "each form needs a test; checkReport has that of report")
	mention := regexp.MustCompile(`kubectl [\s"]*tikv\s[\s"]*([a-z][a-z-]+)`) // Also across string literals.
	for _, root := range strings.Fields("README.md docs charts deploy operator client pd server") {
		require.NoError(t, filepath.WalkDir("../../"+root, func(file string, entry fs.DirEntry, err error) error {
			if err == nil && entry.Type().IsRegular() {
				find(mention, file)
			}
			return err
		}))
	}
	for command, file := range named {
		t.Run(command, func(t *testing.T) {
			t.Log("named in", file)
			for _, form := range commandsOf(t, pluginPage, command) {
				require.NotContains(t, form, "kubectl tikv")
			}
		})
	}
}

// comparePlainForms runs the real kubectl and the plugin on equal objects, and compares what they leave.
// The API server is a stand-in, since an operator would carry the requests out.
func comparePlainForms(t *testing.T) {
	for command, variants := range changingForms {
		t.Run(command, func(t *testing.T) {
			forms := commandsOf(t, pluginPage, command)
			require.Len(t, forms, len(variants))
			setup := map[string]string{
				"cancel": "kubectl tikv evict $STORE; kubectl tikv decommission $STORE",
				"resume": "kubectl tikv pause", "start": "kubectl tikv stop",
			}[command] + "\n"
			before, _ := effectOf(t, setup)
			for i, args := range variants {
				want, said := effectOf(t, setup+"kubectl tikv "+command+" "+args)
				require.NotEqual(t, before, want)
				if said == recoveryLog {
					forms[i] += commandsOf(t, pluginPage, "Following a recovery")[0]
				}
				got, printed := effectOf(t, setup+forms[i])
				require.Equal(t, want, got)
				require.Equal(t, said == recoveryLog, strings.HasSuffix(printed, recoveryLog), printed)
			}
		})
	}
}

// useReadingForms needs the running cluster "basic", with its first store and PD member.
func (k *kubernetes) useReadingForms() {
	for command, form := range readingForms {
		require.Regexp(k, form.prints, k.sh(formVariables+"kubectl tikv "+command+" "+form.args))
		require.Regexp(k, form.prints, k.sh(formVariables+commandsOf(k.T, pluginPage, command)[0]))
	}
}

// recoverPlainly runs a chapter's first form, and returns the outcome.
func (k *kubernetes) recoverPlainly(command string) string {
	return k.sh(formVariables + commandsOf(k.T, pluginPage, command)[0] + commandsOf(k.T, pluginPage, "Following a recovery")[0])
}

// effectOf returns the objects of a new standInAPI after a script, and the script's output.
func effectOf(t *testing.T, script string) (objects map[string]any, printed string) {
	t.Helper()
	api := newStandInAPI()
	server := httptest.NewServer(api)
	defer server.Close()
	home := t.TempDir()
	require.NoError(t, os.WriteFile(home+"/config", fmt.Appendf(nil, `{apiVersion: v1, kind: Config, current-context: c,
  contexts: [{name: c, context: {cluster: c, user: u}}], users: [{name: u, user: {token: t}}],
  clusters: [{name: c, cluster: {server: %q}}]}`, server.URL), 0o600))
	cmd := exec.CommandContext(t.Context(), "timeout", "120", "bash", "-euo", "pipefail", "-c", formVariables+script)
	cmd.Env = []string{"HOME=" + home, "KUBECONFIG=" + home + "/config",
		"PATH=" + *programs + ":" + filepath.Join(filepath.Dir(*images), "tikv-operator/rootfs/usr/bin") + ":" + os.Getenv("PATH")}
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s\n%s", script, out)
	api.Lock()
	defer api.Unlock()
	objects = map[string]any{}
	flatten("", api.objects, objects)
	return objects, string(out)
}

var anyTime = regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:.]+(Z|\+00:00)|\d{8}-\d{6}`)

// flatten lists the fields by path, also those of JSON within strings, without times and zero values.
func flatten(at string, value any, into map[string]any) {
	switch v := value.(type) {
	case map[string]any:
		for name, member := range v {
			flatten(at+"/"+anyTime.ReplaceAllString(name, "TIME"), member, into)
		}
	case []any:
		for i, element := range v {
			flatten(fmt.Sprint(at, "/", i), element, into)
		}
	case string:
		if inner := jsonObject(v); inner != nil {
			flatten(at, inner, into)
		} else if v != "" {
			into[at] = anyTime.ReplaceAllString(v, "TIME")
		}
	default:
		if v != nil && v != false {
			into[at] = v
		}
	}
}

// jsonObject is nil if the text is none.
func jsonObject(text string) (object map[string]any) {
	if json.Unmarshal([]byte(text), &object) != nil {
		return nil
	}
	return object
}

func mergePatch(object, patch map[string]any) {
	for name, value := range patch {
		old, wasObject := object[name].(map[string]any)
		if inner, isObject := value.(map[string]any); isObject && wasObject {
			mergePatch(old, inner)
		} else if value == nil {
			delete(object, name)
		} else {
			object[name] = value
		}
	}
}

const recoveryLog = "the affected ranges\n"

// standInAPI gets, creates and patches objects, and completes every recovery and promotion at once.
type standInAPI struct {
	sync.Mutex
	objects map[string]any // By path.
}

func newStandInAPI() *standInAPI {
	objects := map[string]any{
		"/api":    jsonObject(`{"versions": ["v1"]}`),
		"/api/v1": jsonObject(`{"groupVersion": "v1", "resources": [{"name": "pods", "kind": "Pod", "namespaced": true}]}`),
		"/apis":   jsonObject(`{"groups": [{"name": "tikv.org", "versions": [{"groupVersion": "tikv.org/v1alpha2", "version": "v1alpha2"}]}]}`),

		"/api/v1/namespaces/default/pods": jsonObject(`{"items": []}`),
		"/api/v1/namespaces/default/pods/job": jsonObject(`{"apiVersion": "v1", "kind": "Pod",
			"metadata": {"name": "job", "namespace": "default"}, "spec": {"containers": [{"name": "ctl"}]}}`),
	}
	var resources []any
	for _, line := range []string{"TikvCluster basic", "TikvStore basic-tikv-0 basic-tikv-1", "PDMember basic-pd-0", "TikvBackup"} {
		kind, names, _ := strings.Cut(line, " ")
		plural := strings.ToLower(kind) + "s"
		resources = append(resources, map[string]any{"name": plural, "kind": kind, "namespaced": true})
		for _, name := range strings.Fields(names) {
			objects[tikvPath+plural+"/"+name] = jsonObject(fmt.Sprintf(`{"apiVersion": "tikv.org/v1alpha2", "kind": %q,
				"metadata": {"name": %q, "namespace": "default", "uid": "uid-%[2]s"},
				"spec": {"cluster": "basic", "backup": {"url": "s3://bucket"}, "bootstrap": {"standby": {"url": "s3://bucket"}}}}`, kind, name))
		}
	}
	objects["/apis/tikv.org/v1alpha2"] = map[string]any{"groupVersion": "tikv.org/v1alpha2", "resources": resources}
	objects[tikvPath+"tikvclusters"] = jsonObject(`{"items": [{"metadata": {"name": "basic"}}]}`)
	return &standInAPI{objects: objects}
}

func (s *standInAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.Lock()
	defer s.Unlock()
	var body map[string]any
	json.NewDecoder(r.Body).Decode(&body)
	metadata, _ := body["metadata"].(map[string]any)
	object, found := s.objects[r.URL.Path].(map[string]any)
	switch {
	case r.URL.Path == "/openapi/v2":
		return // An empty schema.
	case path.Base(r.URL.Path) == "log":
		fmt.Fprint(w, recoveryLog)
		return
	case r.Method == "POST":
		object = jsonObject(`{"spec": {"deadline": "24h"}}`) // The default of a TikvBackup.
		mergePatch(object, body)
		s.objects[fmt.Sprint(r.URL.Path, "/", metadata["name"])] = object
	case !found:
		http.NotFound(w, r)
		return
	case r.Method == "PATCH":
		mergePatch(object, body)
		if spec, _ := body["spec"].(map[string]any); spec["bootstrap"] != nil {
			object["status"] = jsonObject(`{"standby": {"phase": "Promoted"}}`)
		}
		if annotations, _ := metadata["annotations"].(map[string]any); annotations["tikv.org/recover"] != nil {
			object["status"] = map[string]any{"recovery": map[string]any{"request": annotations["tikv.org/recover"], "phase": "Complete", "pod": "job"}}
		}
	}
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(object)
}
