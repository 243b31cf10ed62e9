# Builds the packages, the archive and the image of a tag. It publishes only to the destinations that the repository's variables name:
# see CONTRIBUTING.md.
name: release

on:
  push:
    tags: ["v[0-9]*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  build:
    strategy:
      matrix:
        debian: [bookworm, trixie]
        architecture: [amd64, arm64]
    runs-on: ${{ matrix.architecture == 'arm64' && 'ubuntu-24.04-arm' || 'ubuntu-24.04' }}
    container: debian:${{ matrix.debian }}
    timeout-minutes: 180
    env:
      DEBIAN: ${{ matrix.debian }}
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git make
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # a version without a tag counts the commits
          persist-credentials: false
      - name: Choose the version
        run: |
          git config --global --add safe.directory "$PWD"
          if [ "$GITHUB_REF_TYPE" = tag ]; then VERSION=${GITHUB_REF_NAME#v}; else VERSION=$(packaging/version.sh); fi
          echo "VERSION=$VERSION" >> "$GITHUB_ENV"
      - name: Build the packages
        run: |
          VERSION=$VERSION+$DEBIAN make deb
          mkdir build/files
          mv build/deb/*.deb build/files
      # The oldest supported glibc makes the archive that runs on the most systems.
      - name: Build the archive
        if: matrix.debian == 'bookworm'
        run: |
          make dist
          mv build/dist/*.tar.gz build/files
      - name: Run the tour
        run: |
          make setup
          HIGHWATER=build/package/bin/highwater python3 -m tests.platform.blackbox.tour_test
      - uses: actions/upload-artifact@v4
        with:
          name: files-${{ matrix.debian }}-${{ matrix.architecture }}
          path: build/files
          if-no-files-found: error

  image:
    needs: build
    strategy:
      matrix:
        architecture: [amd64, arm64]
    runs-on: ${{ matrix.architecture == 'arm64' && 'ubuntu-24.04-arm' || 'ubuntu-24.04' }}
    timeout-minutes: 30
    env:
      IMAGE: highwater:${{ matrix.architecture }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          name: files-bookworm-${{ matrix.architecture }}
          path: build/files
      - name: Build the image from the archive
        run: |
          mkdir -p build/dist/highwater
          tar -C build/dist/highwater --strip-components=1 -xzf build/files/highwater-*.tar.gz
          packaging/image.sh build/dist/highwater
          docker run --rm "$IMAGE" highwater --version
          docker save -o build/image.tar "$IMAGE"
      - uses: actions/upload-artifact@v4
        with:
          name: image-${{ matrix.architecture }}
          path: build/image.tar
          if-no-files-found: error

  publish-files:
    needs: image
    if: github.ref_type == 'tag' && vars.RELEASE_REPOSITORY != ''
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          pattern: files-*
          merge-multiple: true
      - name: Create a draft release
        env:
          GH_TOKEN: ${{ secrets.RELEASE_TOKEN || github.token }}
          GH_REPO: ${{ vars.RELEASE_REPOSITORY }}
        run: |
          sha256sum highwater* > SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --draft --title "Highwater ${GITHUB_REF_NAME#v}" --notes "" highwater* SHA256SUMS

  publish-image:
    needs: image
    if: github.ref_type == 'tag' && vars.IMAGE_REPOSITORY != ''
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/download-artifact@v4
        with:
          pattern: image-*
      - name: Push both architectures under one tag
        env:
          REPOSITORY: ${{ vars.IMAGE_REPOSITORY }}
          IMAGE_USER: ${{ secrets.IMAGE_USER }}
          IMAGE_PASSWORD: ${{ secrets.IMAGE_PASSWORD }}
        run: |
          image=$REPOSITORY:${GITHUB_REF_NAME#v}
          printenv IMAGE_PASSWORD | docker login --username "$IMAGE_USER" --password-stdin "${REPOSITORY%%/*}"
          for architecture in amd64 arm64; do
            docker load -i "image-$architecture/image.tar"
            docker tag "highwater:$architecture" "$image-$architecture"
            docker push "$image-$architecture"
          done
          # With Docker's containerd store, each image is an index, which `docker manifest` refuses.
          docker buildx imagetools create --tag "$image" "$image-amd64" "$image-arm64"
