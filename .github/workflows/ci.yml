# GitHub hasn't run this workflow yet. See docs/internals/development.md#continuous-integration.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:
  schedule:
    - cron: '17 2 * * *'

permissions:
  contents: read

# A new push to a pull request ends the run of the one before.
concurrency:
  group: ci-${{ github.event.pull_request.number || github.run_id }}
  cancel-in-progress: true

defaults:
  run:
    shell: bash

jobs:
  # The runner brings PostgreSQL, Helm and Chrome. The tests' set-up installs the rest with sudo.
  checks:
    name: .ci/run ${{ matrix.steps }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        # A test checks that these and the job "quick" leave out no step of a plain .ci/run.
        steps:
          - build lint rust
          - build setup python integration
          - build setup long
    env:
      CHROMIUM: /usr/bin/google-chrome
      # A newer clippy may have new warnings, which would fail the lint without a commit.
      RUSTUP_TOOLCHAIN: '1.100'
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: '26'
          cache: npm
      # Ubuntu's own Go is too old for the Kafka clients.
      - uses: actions/setup-go@v7
        with:
          go-version-file: test/integration/clients/programs/go.mod
          cache-dependency-path: test/integration/clients/programs/go.sum
      - uses: actions/setup-java@v5
        with: { distribution: temurin, java-version: '25' }
      - name: Use Maven 3.10
        run: |
          mvn -q dependency:copy -Dartifact=org.apache.maven:apache-maven:3.10.3:tar.gz:bin -DoutputDirectory="$RUNNER_TEMP"
          tar -xzf "$RUNNER_TEMP/apache-maven-3.10.3-bin.tar.gz" -C "$RUNNER_TEMP"
          echo "$RUNNER_TEMP/apache-maven-3.10.3/bin" >> "$GITHUB_PATH"
      # Iggy's clients need 3.13. The last version becomes python3.
      - uses: actions/setup-python@v6
        with:
          python-version: |
            3.13
            3.15
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt --no-self-update
      - run: .ci/run install ${{ matrix.steps }}

  release:
    name: The ${{ matrix.suite }} suite
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        suite: [release, nightly]
    env:
      CHROMIUM: /usr/bin/google-chrome
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          # It builds earlier releases from the history.
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          node-version: '26'
          cache: npm
      - uses: actions/setup-go@v7
        with:
          go-version-file: test/integration/clients/programs/go.mod
          cache-dependency-path: test/integration/clients/programs/go.sum
      - uses: actions/setup-java@v5
        with: { distribution: temurin, java-version: '25' }
      - name: Use Maven 3.10
        run: |
          mvn -q dependency:copy -Dartifact=org.apache.maven:apache-maven:3.10.3:tar.gz:bin -DoutputDirectory="$RUNNER_TEMP"
          tar -xzf "$RUNNER_TEMP/apache-maven-3.10.3-bin.tar.gz" -C "$RUNNER_TEMP"
          echo "$RUNNER_TEMP/apache-maven-3.10.3/bin" >> "$GITHUB_PATH"
      # Iggy's clients need 3.13. The last version becomes python3.
      - uses: actions/setup-python@v6
        with:
          python-version: |
            3.13
            3.15
      - uses: mamba-org/setup-micromamba@v2
      - run: .ci/run install ${{ matrix.suite }}

  quick:
    name: npm test, Node ${{ matrix.node }}, ${{ matrix.os }}
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04]
        # A test keeps this list in step with `engines`.
        node: ['26']
        include:
          - { os: macos-15, node: '26' }
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: ${{ matrix.node }}
          check-latest: true
          cache: npm
      - name: Use OpenSSL 3, which makes the tests' certificates
        if: runner.os == 'macOS'
        run: |
          brew list openssl@3 > /dev/null || brew install openssl@3
          echo "$(brew --prefix openssl@3)/bin" >> "$GITHUB_PATH"
      - run: npm ci --no-audit --no-fund
      - run: npm test
      - name: Run the files named *.slow.test.ts, which need no set-up either
        run: TEST_SUITE=long npx vitest run --config test/vitest.config.ts --project 'no-eval*' --project 'plain*'

  image:
    name: The image
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: docker build -f config/deploy/Dockerfile -t winnow:ci .
      - name: Start it, and wait for its own health check
        timeout-minutes: 2
        run: |
          docker run --detach --name winnow --read-only --cap-drop ALL --publish 127.0.0.1:7373:7373 \
            --env WINNOW_AUTH_ALLOW_ANONYMOUS=true --env WINNOW_CATALOG_FILE=/var/lib/winnow/catalog.db winnow:ci
          health() { docker inspect --format '{{.State.Health.Status}}' winnow; }
          while [ "$(health)" = starting ]; do sleep 1; done
          test "$(health)" = healthy
      - name: Ask its catalog, and search
        run: |
          curl --fail --silent --show-error http://127.0.0.1:7373/v1/filters
          found=$(printf '{"n":1}\n{"n":2}\n' | docker exec --interactive winnow winnow grep 'n == 2')
          test "$found" = '{"n":2}'
      - name: Stop it
        run: |
          docker stop -t 15 winnow
          test "$(docker wait winnow)" = 0
      - if: failure()
        run: docker logs winnow
