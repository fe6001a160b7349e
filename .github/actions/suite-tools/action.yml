name: Tools of the suites
description: Prepares a Debian container for `npm run verify`, whose suites install the rest with these tools and apt.
runs:
  using: composite
  steps:
    - uses: actions/setup-go@v6
      with:
        go-version: '1.27'
        cache: false
    - uses: actions/setup-java@v5
      with:
        distribution: temurin
        java-version: 25
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
    # Debian's Maven is too old, and only downloads the newer one.
    - run: |
        apt-get update
        apt-get install -y --no-install-recommends maven
        mvn -B -q dependency:copy "-Dartifact=org.apache.maven:apache-maven:$VERSION:tar.gz:bin" "-DoutputDirectory=$RUNNER_TEMP"
        tar xzf "$RUNNER_TEMP/apache-maven-$VERSION-bin.tar.gz" -C "$RUNNER_TEMP"
        echo "$RUNNER_TEMP/apache-maven-$VERSION/bin" >>"$GITHUB_PATH"
      env:
        VERSION: 3.10.3
      shell: sh
    # The checkout belongs to the runner's user, and the container runs as root.
    - run: git config --global --add safe.directory '*'
      shell: sh
    # Debian's Python and GCC are too old. The sysroot makes this GCC use Debian's headers and libraries.
    - run: |
        python=$(cat .python-version)
        micromamba create -y -q -p /opt/compilers --override-channels -c conda-forge "python=$python" gcc=16
        ln -s "/opt/compilers/bin/python$python" /usr/local/bin/
        printf '#!/bin/sh\nexec /opt/compilers/bin/cc --sysroot=/ "$@"\n' >/usr/local/bin/cc
        chmod +x /usr/local/bin/cc
      shell: sh
