# Rules read these values, so both the format and its value are compared.
durations and sets in rules:
  - briefly POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions:
      metadata: { name: "timers.{ns}.io" }
      spec:
        group: "{ns}.io"
        scope: Namespaced
        names: { plural: timers, kind: Timer }
        versions:
          - name: v1
            served: true
            storage: true
            schema:
              openAPIV3Schema:
                type: object
                x-kubernetes-validations:
                  - rule: "!has(self.seconds) || self.every.getSeconds() == self.seconds"
                properties:
                  every: { type: string, format: duration }
                  seconds: { type: integer }
                  tags:
                    type: array
                    maxItems: 2
                    x-kubernetes-list-type: set
                    items: { type: integer }
                    x-kubernetes-validations: [{ rule: "self == [1, 2] && [2, 1] == self" }]
  - "rest {ns}.io/v1/timers"
  - pause 1
  - "briefly POST {ns}.io/v1/timers?dryRun=All":
      { apiVersion: "{ns}.io/v1", kind: Timer, metadata: { name: t }, every: "1d", seconds: 86400 }
  - "briefly POST {ns}.io/v1/timers?dryRun=All":
      {
        apiVersion: "{ns}.io/v1",
        kind: Timer,
        metadata: { name: t },
        every: "1 week 2 Days",
        seconds: 777600,
      }
  - "briefly POST {ns}.io/v1/timers?dryRun=All":
      {
        apiVersion: "{ns}.io/v1",
        kind: Timer,
        metadata: { name: t },
        every: "P1DT5M",
        seconds: 300,
      }
  - "briefly POST {ns}.io/v1/timers?dryRun=All":
      {
        apiVersion: "{ns}.io/v1",
        kind: Timer,
        metadata: { name: t },
        every: "90 mins",
        seconds: 5400,
      }
  - "briefly POST {ns}.io/v1/timers?dryRun=All":
      {
        apiVersion: "{ns}.io/v1",
        kind: Timer,
        metadata: { name: t },
        every: "1h30m",
        seconds: 5400,
      }
  - "briefly POST {ns}.io/v1/timers?dryRun=All":
      { apiVersion: "{ns}.io/v1", kind: Timer, metadata: { name: t }, every: "2hrs" }
  - "briefly POST {ns}.io/v1/timers?dryRun=All":
      { apiVersion: "{ns}.io/v1", kind: Timer, metadata: { name: t }, every: "soon" }
  - "briefly POST {ns}.io/v1/timers?dryRun=All":
      { apiVersion: "{ns}.io/v1", kind: Timer, metadata: { name: t }, every: "15" }
  - "briefly POST {ns}.io/v1/timers?dryRun=All":
      {
        apiVersion: "{ns}.io/v1",
        kind: Timer,
        metadata: { name: t },
        every: "99999999999999999999d",
      }
  - "briefly POST {ns}.io/v1/timers?dryRun=All":
      { apiVersion: "{ns}.io/v1", kind: Timer, metadata: { name: t }, every: "1d", seconds: 1 }
  - "briefly POST {ns}.io/v1/timers?dryRun=All":
      { apiVersion: "{ns}.io/v1", kind: Timer, metadata: { name: t }, tags: [2, 1] }
  - "briefly POST {ns}.io/v1/timers?dryRun=All":
      { apiVersion: "{ns}.io/v1", kind: Timer, metadata: { name: t }, tags: [1, 2] }
