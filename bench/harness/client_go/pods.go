// Pods as applications have them, and the status that a kubelet reports for them.

package main

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// Consecutive pods have different templates.
var templates = 200

var words = strings.Fields(`cache queue shard index trace metric region tenant bucket stream worker
	ledger search billing upload report session gateway`)

// Seeded, so that both servers get the same objects.
type random struct{ *rand.Rand }

func seeded(purpose uint64, i int) random {
	return random{rand.New(rand.NewPCG(purpose, uint64(i)))}
}

func (r random) word() string {
	return words[r.IntN(len(words))]
}

func (r random) hex(length int) string {
	digits := make([]byte, length)
	for i := range digits {
		digits[i] = "0123456789abcdef"[r.IntN(16)]
	}
	return string(digits)
}

func to[T any](value T) *T {
	return &value
}

func nameOf(i int) string {
	return fmt.Sprintf("app%d-%06d", i%templates, i)
}

// pod returns a pod of its template, with its own annotation and environment variable.
func pod(i int, scheduler string) *core.Pod {
	t := template(i)
	t.Name = nameOf(i)
	t.Annotations["example.test/trace-id"] = seeded(1, i).hex(32)
	t.Spec.SchedulerName = scheduler
	first := &t.Spec.Containers[0]
	first.Env = append(first.Env, core.EnvVar{Name: "INDEX", Value: fmt.Sprint(i)})
	return &core.Pod{TypeMeta: meta.TypeMeta{APIVersion: "v1", Kind: "Pod"}, ObjectMeta: t.ObjectMeta, Spec: t.Spec}
}

func template(i int) (t core.PodTemplateSpec) {
	r, app := seeded(0, i%templates), fmt.Sprint("app", i%templates)
	t.Labels = map[string]string{
		"app":                       app,
		"app.kubernetes.io/name":    app,
		"app.kubernetes.io/version": fmt.Sprint("1.", r.IntN(30)),
		"example.test/revision":     r.hex(10),
		"example.test/" + r.word():  r.word(),
		"team":                      r.word(),
	}
	t.Annotations = map[string]string{"checksum/config": r.hex(64), "example.test/scrape": "true"}
	sources := []core.VolumeSource{
		{EmptyDir: &core.EmptyDirVolumeSource{}},
		{ConfigMap: &core.ConfigMapVolumeSource{LocalObjectReference: core.LocalObjectReference{Name: app + "-config"}}},
		{Secret: &core.SecretVolumeSource{SecretName: app + "-tls"}},
	}
	for v, source := range sources[:2+r.IntN(2)] {
		t.Spec.Volumes = append(t.Spec.Volumes, core.Volume{Name: fmt.Sprint(r.word(), v), VolumeSource: source})
	}
	t.Spec.Containers = []core.Container{container(r, 0, t.Spec.Volumes), container(r, 1, t.Spec.Volumes[1:])}
	t.Spec.Containers[0].ReadinessProbe = probe("/ready", intstr.FromInt32(8080))
	t.Spec.Containers[0].LivenessProbe = probe("/live", intstr.FromString("http0"))
	user := 1000 + r.Int64N(9)
	t.Spec.SecurityContext = &core.PodSecurityContext{RunAsUser: &user, FSGroup: &user}
	if r.IntN(2) == 0 {
		t.Spec.Tolerations = []core.Toleration{{Key: "example.test/" + r.word(), Operator: "Exists", Effect: "NoSchedule"}}
	}
	if r.IntN(3) == 0 {
		t.Spec.TopologySpreadConstraints = []core.TopologySpreadConstraint{{
			MaxSkew:           1,
			TopologyKey:       core.LabelTopologyZone,
			WhenUnsatisfiable: core.ScheduleAnyway,
			LabelSelector:     &meta.LabelSelector{MatchLabels: map[string]string{"app": app}},
		}}
	}
	return t
}

func container(r random, number int, volumes []core.Volume) core.Container {
	c := core.Container{
		Name:  fmt.Sprint("c", number),
		Image: "example.test/" + r.word() + "/" + r.word() + ":" + r.hex(12),
		Args:  []string{"--" + r.word() + "=" + r.word(), "--port=8080"},
		Ports: []core.ContainerPort{{Name: fmt.Sprint("http", number), ContainerPort: int32(8080 + number)}},
		Resources: core.ResourceRequirements{
			Requests: core.ResourceList{
				"cpu":    resource.MustParse(fmt.Sprint(10+r.IntN(90), "m")),
				"memory": resource.MustParse(fmt.Sprint(32+r.IntN(200), "Mi")),
			},
			Limits: core.ResourceList{"memory": resource.MustParse("512Mi")},
		},
		SecurityContext: &core.SecurityContext{
			AllowPrivilegeEscalation: to(false),
			RunAsNonRoot:             to(true),
			Capabilities:             &core.Capabilities{Drop: []core.Capability{"ALL"}},
		},
	}
	for e := 3 + r.IntN(10); e > 0; e-- {
		name := strings.ToUpper(fmt.Sprint(r.word(), "_", r.word(), e))
		c.Env = append(c.Env, core.EnvVar{Name: name, Value: r.word() + "." + r.hex(8)})
	}
	ownName := &core.EnvVarSource{FieldRef: &core.ObjectFieldSelector{FieldPath: "metadata.name"}}
	c.Env = append(c.Env, core.EnvVar{Name: "POD_NAME", ValueFrom: ownName})
	for _, volume := range volumes {
		c.VolumeMounts = append(c.VolumeMounts, core.VolumeMount{Name: volume.Name, MountPath: "/data/" + volume.Name})
	}
	return c
}

func probe(path string, port intstr.IntOrString) *core.Probe {
	handler := core.ProbeHandler{HTTPGet: &core.HTTPGetAction{Path: path, Port: port}}
	return &core.Probe{ProbeHandler: handler, PeriodSeconds: 5}
}

func timeOf(i int) string {
	return time.Unix(1_790_000_000+int64(i), 0).UTC().Format(time.RFC3339)
}

// startingStatus returns a kubelet's first patch of a pod.
func startingStatus(i int) object {
	conditions := []object{
		{"type": "PodReadyToStartContainers", "status": "False"},
		{"type": "Initialized", "status": "True"},
		{"type": "Ready", "status": "False"},
		{"type": "ContainersReady", "status": "False"},
	}
	for _, condition := range conditions {
		condition["lastProbeTime"], condition["lastTransitionTime"] = nil, timeOf(i)
	}
	for _, condition := range conditions[2:] {
		condition["reason"], condition["message"] = "ContainersNotReady", "containers with unready status: [c0 c1]"
	}
	status := statusPatch(i, conditions, func() object {
		waiting := object{"waiting": object{"reason": "ContainerCreating"}}
		return object{"ready": false, "started": false, "imageID": "", "state": waiting}
	})
	host := fmt.Sprint("192.0.2.", 1+i%*nodes%250)
	status["hostIP"], status["hostIPs"], status["startTime"] = host, []object{{"ip": host}}, timeOf(i)
	return status
}

// runningStatus returns the kubelet's patch after the containers have started.
func runningStatus(i int) object {
	conditions := []object{
		{"type": "PodReadyToStartContainers"},
		{"type": "Ready", "reason": nil, "message": nil},
		{"type": "ContainersReady", "reason": nil, "message": nil},
	}
	for _, condition := range conditions {
		condition["status"], condition["lastTransitionTime"] = "True", timeOf(i+2)
	}
	images, own := seeded(2, i%templates), seeded(3, i)
	status := statusPatch(i, conditions, func() object {
		return object{
			"ready":       true,
			"started":     true,
			"imageID":     "example.test/image@sha256:" + images.hex(64),
			"containerID": "containerd://" + own.hex(64),
			"state":       object{"running": object{"startedAt": timeOf(i + 1)}},
		}
	})
	ip := fmt.Sprintf("10.0.%d.%d", i/250%250, 1+i%250)
	status["phase"], status["podIP"], status["podIPs"] = "Running", ip, []object{{"ip": ip}}
	return status
}

func statusPatch(i int, conditions []object, containerState func() object) object {
	var order, containers []object
	for _, name := range []string{"PodReadyToStartContainers", "Initialized", "Ready", "ContainersReady", "PodScheduled"} {
		order = append(order, object{"type": name})
	}
	for _, c := range template(i).Spec.Containers {
		status := containerState()
		status["name"], status["image"], status["restartCount"], status["lastState"] = c.Name, c.Image, 0, object{}
		containers = append(containers, status)
	}
	return object{"$setElementOrder/conditions": order, "conditions": conditions, "containerStatuses": containers}
}
