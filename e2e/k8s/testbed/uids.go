package testbed

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"

	"e2e/process/cluster"
)

// AssignedUID is the user and the fsGroup of all pods outside kube-system, with Options.AssignUIDs.
const AssignedUID = 1000680000

const uidWebhook = ControlIP + ":8443"

// assignUIDs does what OpenShift's restricted security context constraint does about ids, in a webhook.
func (c *Cluster) assignUIDs(ctx context.Context) error {
	if !c.Opts.AssignUIDs {
		return nil
	}
	authority, err := os.ReadFile(c.pki.CA)
	if err != nil {
		return err
	}
	if err := c.serveHTTPS(uidWebhook, http.HandlerFunc(reviewPod)); err != nil {
		return err
	}
	if err := c.call("POST", "/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations", fields{
		"metadata": fields{"name": "assign-uids"},
		"webhooks": []fields{{
			"name": "uids.testbed.example", "admissionReviewVersions": []string{"v1"}, "sideEffects": "None",
			"clientConfig": fields{"url": "https://" + uidWebhook, "caBundle": authority},
			"rules": []fields{{"apiGroups": []string{""}, "apiVersions": []string{"v1"}, "resources": []string{"pods"},
				"operations": []string{"CREATE"}}},
			"namespaceSelector": fields{"matchExpressions": []fields{
				{"key": "kubernetes.io/metadata.name", "operator": "NotIn", "values": []string{"kube-system"}}}},
		}},
	}, nil); err != nil {
		return err
	}
	return cluster.Poll(ctx, "the webhook that assigns uids", func() error {
		err := c.call("POST", "/api/v1/namespaces/default/pods?dryRun=All", fields{"metadata": fields{"name": "probe"}, "spec": fields{
			"securityContext": fields{"runAsUser": 1}, "containers": []fields{{"name": "probe", "image": "probe"}}}}, nil)
		if err == nil {
			return errors.New("a pod with a fixed uid is still admitted")
		}
		if strings.Contains(err.Error(), uidRefusal) {
			return nil
		}
		return err
	})
}

const uidRefusal = "runAsUser and fsGroup must be unset or"

// podIDs are the ids that a pod or a container asks for.
type podIDs struct {
	SecurityContext struct{ RunAsUser, FSGroup *int64 }
}

func (p podIDs) foreign() bool {
	return slices.ContainsFunc([]*int64{p.SecurityContext.RunAsUser, p.SecurityContext.FSGroup},
		func(id *int64) bool { return id != nil && *id != AssignedUID })
}

func reviewPod(w http.ResponseWriter, request *http.Request) {
	var review struct {
		Request struct {
			UID    string
			Object struct {
				Spec struct {
					podIDs
					InitContainers, Containers []podIDs
				}
			}
		}
	}
	if err := json.NewDecoder(request.Body).Decode(&review); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	pod, response := review.Request.Object.Spec, fields{"uid": review.Request.UID}
	if pod.foreign() || slices.ContainsFunc(slices.Concat(pod.InitContainers, pod.Containers), podIDs.foreign) {
		response["allowed"] = false
		response["status"] = fields{"code": http.StatusForbidden, "message": fmt.Sprint(uidRefusal, " ", AssignedUID)}
	} else {
		// The API server has already defaulted securityContext to an empty object.
		response["allowed"], response["patchType"] = true, "JSONPatch"
		response["patch"] = fmt.Appendf(nil, `[{"op": "add", "path": "/spec/securityContext/runAsUser", "value": %d},
			{"op": "add", "path": "/spec/securityContext/fsGroup", "value": %[1]d}]`, AssignedUID)
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(fields{"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": response})
}
