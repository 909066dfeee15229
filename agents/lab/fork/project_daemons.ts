/**
 * OpenShift's DaemonSet controller skips the nodes that the selector of a DaemonSet's namespace
 * excludes; that of Kubernetes creates pods for them, which stay pending.
 * Source: pkg/controller/daemon/patch_nodeselector.go of OpenShift's Kubernetes (v1.36).
 */
import type { KubeObject } from "../../api/meta.ts";
import type { Resource } from "../../api/resource.ts";
import { namespaces, nodes } from "../../api/resources.ts";
import { ANNOTATION, parsePairs } from "../../apiserver/admission/optional/pod_node_selector.ts";
import { parseObjectKey } from "../../client/lister.ts";
import type { Controller, View } from "../../runtime/controller.ts";
import { PROJECT_SELECTOR } from "./copy/infer_admission.ts";

/** Returns other controllers as they are. */
export function withinProjects(controller: Controller): Controller {
  if (controller.name !== "daemonset-controller") return controller;
  return {
    ...controller,
    watches: [...controller.watches, { resource: namespaces }],
    plan: (key, input) =>
      controller.plan(key, { ...input, view: viewOf(input.view, parseObjectKey(key).namespace) }),
  };
}

function viewOf(view: View, name = ""): View {
  const annotations = view.get(namespaces, { name })?.metadata.annotations;
  if (!annotations?.[PROJECT_SELECTOR]) return view;
  const pairs = Object.entries(parsePairs(annotations[ANNOTATION] ?? ""));
  const matches = ({ metadata: { labels } }: KubeObject) =>
    pairs.every(([label, value]) => labels?.[label] === value);
  return {
    get: (resource, place) => view.get(resource, place),
    byIndex: (resource, at) => view.byIndex(resource, at),
    list<T extends KubeObject>(resource: Resource, namespace?: string) {
      const all = view.list<T>(resource, namespace);
      return resource === nodes ? all.filter(matches) : all;
    },
  };
}
