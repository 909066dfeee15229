apiVersion: batch/v1
kind: Job
metadata: { name: done }
spec:
  completions: 3
  parallelism: 2
  template:
    spec: { restartPolicy: Never, containers: [{ name: main, image: "job:1" }] }
---
apiVersion: batch/v1
kind: Job
metadata: { name: indexed }
spec:
  completions: 2
  parallelism: 2
  completionMode: Indexed
  template:
    spec: { restartPolicy: Never, containers: [{ name: main, image: "job:1" }] }
---
apiVersion: batch/v1
kind: Job
metadata: { name: failing }
spec:
  backoffLimit: 0
  template:
    metadata: { annotations: { balsa.dev/exit-code: "3" } }
    spec: { restartPolicy: Never, containers: [{ name: main, image: "job:1" }] }
---
apiVersion: batch/v1
kind: Job
metadata: { name: suspended }
spec:
  suspend: true
  template:
    spec: { restartPolicy: Never, containers: [{ name: main, image: "job:1" }] }
