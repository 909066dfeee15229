// Ready Nodes without kubelets. Their Leases are renewed, so that no controller changes their pods.

package main

import (
	"fmt"
	"time"

	coordination "k8s.io/api/coordination/v1"
	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Within the node lifecycle controller's grace period, and rare enough not to add to the load.
const heartbeatInterval = 30 * time.Second

func nodeName(i int) string {
	return fmt.Sprint("node-", i%*nodes)
}

func leasesPath(namespace string) string {
	return "/apis/coordination.k8s.io/v1/namespaces/" + namespace + "/leases"
}

func (s *server) registerNodes(nodeOf func(int) *core.Node) {
	leases := leasesPath(core.NamespaceNodeLease)
	until(100*time.Millisecond, func() error {
		_, err := s.try(0, get("/api/v1/namespaces/"+core.NamespaceNodeLease))
		return err
	})
	s.sendEach(*nodes, func(i int) request { return withProtobuf("POST", leases, lease(nodeName(i))) })
	s.sendEach(*nodes, func(i int) request { return withProtobuf("POST", "/api/v1/nodes", nodeOf(i)) })
	go func() {
		for i := 0; ; i++ {
			renewal := object{"spec": object{"renewTime": meta.NowMicro()}}
			go s.send(i, withJSON("PATCH", leases+"/"+nodeName(i), "application/merge-patch+json", renewal))
			time.Sleep(heartbeatInterval / time.Duration(*nodes))
		}
	}()
}

// awaitSettledNodes waits until the controllers have removed the taints of all new Nodes, and have
// given them the same TTL. These writes would otherwise count as the cost of pods.
func (s *server) awaitSettledNodes() {
	const ttl = core.ObjectTTLAnnotationKey
	until(500*time.Millisecond, func() error {
		var list core.NodeList
		decode(s.send(0, get("/api/v1/nodes")), &list)
		for _, node := range list.Items {
			if len(node.Spec.Taints) > 0 {
				return fmt.Errorf("Node %s has the taint %s", node.Name, node.Spec.Taints[0].Key)
			}
			if value := node.Annotations[ttl]; value == "" || value != list.Items[0].Annotations[ttl] {
				return fmt.Errorf("Node %s does not have its final annotation %s", node.Name, ttl)
			}
		}
		return nil
	})
}

func node(i int) *core.Node {
	capacity := core.ResourceList{
		"cpu":    resource.MustParse("32"),
		"memory": resource.MustParse("256Gi"),
		"pods":   resource.MustParse("110"),
	}
	labels := map[string]string{
		core.LabelHostname:     nodeName(i),
		core.LabelTopologyZone: fmt.Sprint("zone-", i%3),
	}
	now := meta.Now()
	return &core.Node{
		TypeMeta:   meta.TypeMeta{APIVersion: "v1", Kind: "Node"},
		ObjectMeta: meta.ObjectMeta{Name: nodeName(i), Labels: labels},
		Status: core.NodeStatus{Capacity: capacity, Conditions: []core.NodeCondition{
			{Type: core.NodeReady, Status: "True", LastHeartbeatTime: now, LastTransitionTime: now},
		}},
	}
}

func lease(name string) *coordination.Lease {
	now := meta.NowMicro()
	return &coordination.Lease{
		TypeMeta:   meta.TypeMeta{APIVersion: "coordination.k8s.io/v1", Kind: "Lease"},
		ObjectMeta: meta.ObjectMeta{Name: name},
		Spec:       coordination.LeaseSpec{HolderIdentity: &name, LeaseDurationSeconds: to[int32](40), RenewTime: &now},
	}
}
