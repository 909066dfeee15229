"""Kubernetes' own Python client against a running cluster: each finished step prints a line.

It writes booleans of a query as `True` and `False`.
Arguments: a kubeconfig, the name of a running pod whose container has a shell.
"""
import sys

from kubernetes import client, config, watch
from kubernetes.client.rest import ApiException
from kubernetes.stream import stream

NAMESPACE = "default"
LABEL = "for=python"


def config_map(name, step):
    metadata = client.V1ObjectMeta(name=name, labels={"for": "python"})
    return client.V1ConfigMap(metadata=metadata, data={"step": step})


def names(answer):
    return [item.metadata.name for item in answer.items]


def lists(core):
    for name in ("a", "b", "c"):
        core.create_namespaced_config_map(NAMESPACE, config_map(name, "1"), pretty=False)
    first = core.list_namespaced_config_map(
        NAMESPACE, label_selector=LABEL, limit=2, allow_watch_bookmarks=False, watch=False
    )
    assert names(first) == ["a", "b"], names(first)
    rest = core.list_namespaced_config_map(
        NAMESPACE, label_selector=LABEL, limit=2, _continue=first.metadata._continue
    )
    assert names(rest) == ["c"], names(rest)
    return rest.metadata.resource_version


def patches(core):
    merged = core.patch_namespaced_config_map("a", NAMESPACE, {"data": {"step": "2"}})
    assert merged.data == {"step": "2"}, merged.data
    operations = [{"op": "add", "path": "/data/size", "value": "7"}]
    operated = core.patch_namespaced_config_map("a", NAMESPACE, operations)
    assert operated.data == {"step": "2", "size": "7"}, operated.data


def deletes(core):
    core.delete_namespaced_config_map("b", NAMESPACE, orphan_dependents=False)
    try:
        core.read_namespaced_config_map("b", NAMESPACE)
        raise AssertionError("b is still there")
    except ApiException as error:
        assert error.status == 404, error
    core.delete_collection_namespaced_config_map(
        NAMESPACE, label_selector=LABEL, grace_period_seconds=0
    )
    assert names(core.list_namespaced_config_map(NAMESPACE, label_selector=LABEL)) == []


def watches(core, revision):
    """What the steps since that revision have changed."""
    seen = []
    events = watch.Watch().stream(
        core.list_namespaced_config_map,
        NAMESPACE,
        label_selector=LABEL,
        resource_version=revision,
        allow_watch_bookmarks=True,
        timeout_seconds=30,
    )
    for event in events:
        seen.append((event["type"], event["object"].metadata.name))
        if len(seen) == 5:
            break
    expected = [("MODIFIED", "a"), ("MODIFIED", "a"), ("DELETED", "b")]
    assert seen[:3] == expected, seen
    assert sorted(seen[3:]) == [("DELETED", "a"), ("DELETED", "c")], seen


def executes(core, pod):
    session = stream(
        core.connect_get_namespaced_pod_exec,
        pod,
        NAMESPACE,
        command=["sh", "-c", "head -n 1; echo wrong >&2; exit 3"],
        stdin=True,
        stdout=True,
        stderr=True,
        tty=False,
        _preload_content=False,
    )
    session.write_stdin("typed\n")
    session.run_forever(timeout=30)
    assert session.read_stdout() == "typed\n"
    assert session.read_stderr() == "wrong\n"
    assert session.returncode == 3, session.returncode
    said = core.read_namespaced_pod_log(pod, NAMESPACE, follow=False, previous=False)
    assert said == "started\n", said


def main():
    kubeconfig, pod = sys.argv[1:]
    config.load_kube_config(kubeconfig)
    core = client.CoreV1Api()
    revision = lists(core)
    print("list")
    patches(core)
    print("patch")
    deletes(core)
    print("delete")
    watches(core, revision)
    print("watch")
    executes(core, pod)
    print("exec")


main()
