package testbed

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"e2e/process/cluster"
)

// The storage classes of config/disks.yaml.
const (
	FixedClass      = "standard" // The default.  The API server refuses to enlarge its claims.
	ExpandableClass = "expandable"
)

const (
	diskProvisioner = "testbed/disks" // Its name in the storage classes.
	volumesPath     = "/api/v1/persistentvolumes"
)

type claim struct {
	Metadata metadata
	Spec     struct {
		VolumeName, StorageClassName string
		AccessModes                  []string
		Resources                    struct{ Requests struct{ Storage string } }
	}
	Status struct {
		Phase    string
		Capacity struct{ Storage string }
	}
}

type volume struct {
	Metadata metadata
	Spec     struct{ Local struct{ Path string } }
	Status   struct{ Phase string }
}

func claimsPath(namespace string) string {
	return "/api/v1/namespaces/" + namespace + "/persistentvolumeclaims"
}

// provideDisks makes a folder of the right node into a volume for each claim that a pod waits for,
// lets it grow with the claim, and removes it with the claim: a dynamic provisioner, as clouds have.
func (c *Cluster) provideDisks() {
	control(c, "/api/v1/persistentvolumeclaims", func(claim claim, deleted bool) error {
		switch {
		case deleted:
			return nil
		case claim.Spec.VolumeName == "":
			return c.provideDisk(claim)
		default:
			return c.resizeDisk(claim)
		}
	})
	control(c, volumesPath, c.removeDisk)
}

func (c *Cluster) diskFolder(node, volume string) string {
	return filepath.Join(c.Opts.Dir, node, "disks", volume)
}

func (c *Cluster) provideDisk(claim claim) error {
	node := claim.Metadata.Annotations["volume.kubernetes.io/selected-node"]
	if node == "" {
		return nil
	}
	name := "disk-" + claim.Metadata.UID
	if err := os.MkdirAll(c.diskFolder(node, name), 0o755); err != nil {
		return err
	}
	err := c.createVolume(node, name, claim)
	if err != nil && strings.Contains(err.Error(), "AlreadyExists") {
		return nil
	}
	return err
}

// createVolume offers a folder of the node to this claim alone.
func (c *Cluster) createVolume(node, name string, claim claim) error {
	return c.call("POST", volumesPath, fields{
		"metadata": fields{"name": name, "labels": fields{"kubernetes.io/hostname": node},
			"annotations": fields{"pv.kubernetes.io/provisioned-by": diskProvisioner}},
		"spec": fields{
			"capacity": fields{"storage": claim.Spec.Resources.Requests.Storage}, "accessModes": claim.Spec.AccessModes,
			"storageClassName": claim.Spec.StorageClassName, "persistentVolumeReclaimPolicy": "Delete",
			"local":    fields{"path": c.diskFolder(node, name)},
			"claimRef": fields{"namespace": claim.Metadata.Namespace, "name": claim.Metadata.Name, "uid": claim.Metadata.UID},
			"nodeAffinity": fields{"required": fields{"nodeSelectorTerms": []fields{{"matchExpressions": []fields{
				{"key": "kubernetes.io/hostname", "operator": "In", "values": []string{node}}}}}}},
		},
	}, nil)
}

// resizeDisk reports the requested size as the capacity.  The folder itself has no size.
func (c *Cluster) resizeDisk(claim claim) error {
	size := claim.Spec.Resources.Requests.Storage
	if claim.Spec.StorageClassName != ExpandableClass || claim.Status.Phase != "Bound" || claim.Status.Capacity.Storage == size {
		return nil
	}
	capacity := fields{"capacity": fields{"storage": size}}
	if err := c.call("PATCH", volumesPath+"/"+claim.Spec.VolumeName, fields{"spec": capacity}, nil); err != nil {
		return err
	}
	return c.call("PATCH", claimsPath(claim.Metadata.Namespace)+"/"+claim.Metadata.Name+"/status", fields{"status": capacity}, nil)
}

func (c *Cluster) removeDisk(volume volume, deleted bool) error {
	ours := volume.Metadata.Annotations["pv.kubernetes.io/provisioned-by"] == diskProvisioner
	if deleted || !ours || volume.Status.Phase != "Released" {
		return nil
	}
	if err := os.RemoveAll(volume.Spec.Local.Path); err != nil {
		return err
	}
	return c.call("DELETE", volumesPath+"/"+volume.Metadata.Name, nil, nil)
}

// VolumeCopy is the contents of a claim's volume at one time, and what a backup tool keeps of the claim.
type VolumeCopy struct {
	Dir string // Holds the files.

	node  string
	claim claim
}

// CopyVolume copies the volume of a bound claim.  The copy is consistent only if no pod is writing to it.
func (c *Cluster) CopyVolume(ctx context.Context, namespace, name string) (*VolumeCopy, error) {
	saved := &VolumeCopy{Dir: filepath.Join(c.Opts.Dir, "copies", name+"-"+rand.Text())}
	if err := c.Get(claimsPath(namespace)+"/"+name, &saved.claim); err != nil {
		return nil, err
	}
	if saved.claim.Status.Phase != "Bound" {
		return nil, fmt.Errorf("claim %s is %s, not Bound", name, saved.claim.Status.Phase)
	}
	var source volume
	if err := c.Get(volumesPath+"/"+saved.claim.Spec.VolumeName, &source); err != nil {
		return nil, err
	}
	saved.node = source.Metadata.Labels["kubernetes.io/hostname"]
	return saved, copyFolder(ctx, source.Spec.Local.Path, saved.Dir)
}

// RestoreVolume makes a new volume from the copy, on the original's node, and a claim with the original's
// name and labels but none of its annotations.  The original claim must be gone.  Returns once the new one is bound.
func (c *Cluster) RestoreVolume(ctx context.Context, saved *VolumeCopy) error {
	old, name := saved.claim, "restored-"+strings.ToLower(rand.Text())
	if err := copyFolder(ctx, saved.Dir, c.diskFolder(saved.node, name)); err != nil {
		return err
	}
	old.Metadata.UID = "" // The volume is reserved for the claim by name alone.
	if err := c.createVolume(saved.node, name, old); err != nil {
		return err
	}
	claims := claimsPath(old.Metadata.Namespace)
	if err := c.call("POST", claims, fields{
		"metadata": fields{"name": old.Metadata.Name, "labels": old.Metadata.Labels},
		"spec": fields{"volumeName": name, "accessModes": old.Spec.AccessModes, "storageClassName": old.Spec.StorageClassName,
			"resources": fields{"requests": fields{"storage": old.Spec.Resources.Requests.Storage}}},
	}, nil); err != nil {
		return err
	}
	return cluster.Poll(ctx, "the restored claim "+old.Metadata.Name, func() error {
		var restored claim
		err := c.Get(claims+"/"+old.Metadata.Name, &restored)
		if err == nil && restored.Status.Phase != "Bound" {
			err = fmt.Errorf("it is %s", restored.Status.Phase)
		}
		return err
	})
}

// copyFolder keeps owners and modes.
func copyFolder(ctx context.Context, from, to string) error {
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	if out, err := exec.CommandContext(ctx, "cp", "--archive", "--sparse=always", from, to).CombinedOutput(); err != nil {
		return fmt.Errorf("copying %s: %w: %s", from, err, out)
	}
	return nil
}
