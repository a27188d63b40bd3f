title: Probes
description: The probes of the blackbox exporter and of Trefoil.
meanings:
  measures:
    - kind: availability
      title: probe
      subject: object
      metric: probe_success
      service: [target, instance, job]
      service_pattern: '[a-z]+://(?:[^/@]*@)?([^/?]+).*'
      instance: [target, instance]
