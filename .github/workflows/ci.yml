name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  readme:
    name: The README's commands, as an ordinary user
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
      - run: go run ./cmd/holdfast demo
      - run: go test ./...

  check:
    name: All checks
    # Keep this on a disposable runner: it gives pull requests root on the host.
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Install micromamba, for Valkey and Redis
        uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: ${{ runner.temp }}/bin/micromamba
          init-shell: none
      - name: Load kernel modules for the container
        run: sudo modprobe --all loop fuse xfs btrfs overlay binfmt_misc
      # .ci/run needs Debian's packages, including Chromium and qemu.
      # --privileged allows mounts, loop devices and binfmt_misc. --init reaps the
      # orphans of killed processes. The /tmp volume keeps stores off overlayfs.
      - name: Run .ci/run
        run: |
          docker run --rm --privileged --init --shm-size 1g --env LANG=C.UTF-8 \
            --volume /tmp \
            --volume "$RUNNER_TEMP/bin/micromamba:/usr/local/bin/micromamba:ro" \
            --volume "$PWD:/src/holdfast" --workdir /src/holdfast \
            golang:1.26-bookworm .ci/run
