# docs/internals/development.md#updates says what is updated by hand, and why.
version: 2
updates:
  - package-ecosystem: npm
    directory: /
    schedule: { interval: weekly }
    # A broken or hijacked release is often withdrawn within days. Security updates don't wait.
    cooldown: { default-days: 7 }
    groups:
      npm:
        update-types: [minor, patch]
    ignore:
      # The types must be those of the oldest supported Node.
      - { dependency-name: '@types/node', update-types: ['version-update:semver-major'] }
      # workers/regex-patch.ts fits only one binary.
      - { dependency-name: rregex }
      # TypeDoc and the mutation tests use the API of TypeScript 6.
      - { dependency-name: typescript, update-types: ['version-update:semver-major'] }

  - package-ecosystem: cargo
    directory: /src/rust
    schedule: { interval: monthly }
    cooldown: { default-days: 7 }
    groups:
      rust:
        update-types: [minor, patch]

  - package-ecosystem: pip
    directory: /src/python
    schedule: { interval: monthly }
    cooldown: { default-days: 7 }
    # Users get a range of versions, and it should stay wide.
    versioning-strategy: increase-if-necessary

  # The Kafka clients for Go that read views in the tests.
  - package-ecosystem: gomod
    directory: /test/integration/clients/programs
    schedule: { interval: monthly }
    cooldown: { default-days: 7 }
    groups:
      go:
        patterns: ['*']

  # The cel-go with which the release suite compares filters.
  - package-ecosystem: gomod
    directory: /test/engine/filter/dialect/cel/peers/cel-go
    schedule: { interval: monthly }
    cooldown: { default-days: 7 }

  # The plug-in for NATS.
  - package-ecosystem: gomod
    directory: /examples/nats
    schedule: { interval: monthly }
    cooldown: { default-days: 7 }
    groups:
      nats:
        patterns: ['*']

  - package-ecosystem: docker-compose
    directory: /config/deploy
    schedule: { interval: monthly }
    cooldown: { default-days: 7 }
    ignore:
      # It must be the broker that the tests run.
      - dependency-name: apache/kafka

  - package-ecosystem: github-actions
    directory: /
    schedule: { interval: monthly }
    cooldown: { default-days: 7 }
    groups:
      actions:
        patterns: ['*']
