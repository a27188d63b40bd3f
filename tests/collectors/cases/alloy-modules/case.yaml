answers:
  /api/v1/namespaces/default/configmaps/site: {apiVersion: v1, kind: ConfigMap, data: {zone: north}}
  /api/v1/namespaces/default/secrets/site: {apiVersion: v1, kind: Secret, data: {rack: cjE=}}
files:
  /team: shop
  /logs/a.log: "first\n"
  /logs/b.log: "second\n"
  /shared.alloy: |
    declare "tail" {
      argument "target" {}
      argument "forward_to" {}
      loki.source.file "in" {
        targets = [argument.target.value]
        forward_to = argument.forward_to.value
      }
    }
