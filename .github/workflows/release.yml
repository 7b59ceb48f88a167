# Publishes the release of a tag such as v1.2.3. See docs/releasing.md.
name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test-all.yml

  release:
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: write # the release and its files
      packages: write # the image and the charts
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          persist-credentials: false
      - uses: actions/setup-node@53b83947a5a98c8d113130e565377fae1a50d02f # v6.3.0
        with:
          node-version: 26
          package-manager-cache: false
      - uses: actions/setup-go@4a3601121dd01d1626a1e23e37211e3254c1c06c # v6.4.0
        with:
          go-version: 1.27.5
          cache: false
      - name: Install the tools
        run: |
          sudo bash e2e/cluster/prepare.sh buildah gcc gcc-aarch64-linux-gnu libc6-dev-arm64-cross libatomic1
          npm ci --ignore-scripts
          folder=$(bash e2e/tools/build.sh helm)
          echo "HELM=$folder/helm" >>"$GITHUB_ENV"
      - name: Log in to the registry
        env:
          TOKEN: ${{ github.token }}
        run: |
          sudo buildah login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          sudo "$HELM" registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
      - name: Build and push
        run: |
          sudo env "PATH=$PATH" "HELM=$HELM" npm run release -- --version="$GITHUB_REF_NAME" \
            --home="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" --out="$RUNNER_TEMP/release"
          sudo chown -R "$USER" "$RUNNER_TEMP/release"
      - name: Publish the files
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          flags=(--verify-tag --generate-notes)
          if [[ $GITHUB_REF_NAME = *-* ]]; then flags+=(--prerelease); fi
          gh release create "$GITHUB_REF_NAME" "${flags[@]}" "$RUNNER_TEMP"/release/*
