# A GitHub workflow that runs ./deploy for staging and then for production. A repeated job skips
# a deploy that has succeeded. See docs/guide/run-once.md. In the repository's settings, create:
#
# - the secret HOLDFAST_STORE, with the URL of the store;
# - the variable HOLDFAST_URL, with the Git URL of holdfast;
# - the variable HOLDFAST_REVISION, with the full commit ID or the tag that you have tested.
#
# In the two deploys:
#
# - `exec` lets a cancellation reach the command.
# - dlock keeps two pipelines from deploying to one target at the same time.
# - `--max-out 0` keeps the output out of the store. once masks only exported credentials, so a
#   token that the deploy fetches and prints would be stored in plain text.
# - `>&2` declares the output a log. Without it, a repeated job would exit with status 74.
name: Deploy
on: workflow_dispatch
jobs:
  deploy:
    runs-on: ubuntu-latest
    env:
      HOLDFAST_STORE: ${{ secrets.HOLDFAST_STORE }}
    steps:
      - uses: actions/checkout@v7
      - uses: mamba-org/setup-micromamba@v3 # for `make compiler`, which downloads GCC 16
      - name: Build dlock and once
        env:
          HOLDFAST_URL: ${{ vars.HOLDFAST_URL }}
          HOLDFAST_REVISION: ${{ vars.HOLDFAST_REVISION }}
        run: |
          cd "$(mktemp -d -p "$RUNNER_TEMP")"
          git init --quiet
          git fetch --quiet --depth 1 "${HOLDFAST_URL:?}" "${HOLDFAST_REVISION:?}"
          git checkout --quiet FETCH_HEAD
          make compiler
          make TOOLS='dlock once' quickstart
          echo "$PWD/build/bin" >>"$GITHUB_PATH"
      - name: Deploy to staging
        run: >-
          exec dlock --wait 30m deploy-staging --
          once --wait 1m --max-out 0 "deploy-staging-$GITHUB_RUN_ID" -- ./deploy staging >&2
      - name: Deploy to production
        run: >-
          exec dlock --wait 30m deploy-production --
          once --wait 1m --max-out 0 "deploy-production-$GITHUB_RUN_ID" -- ./deploy production >&2
#
# A skipped deploy writes nothing to $GITHUB_OUTPUT. To pass on a result, such as a URL, let
# `./deploy staging` write it to the file staging.url, and add the step below directly after that
# deploy. Later steps read steps.staging.outputs.url. The store keeps the result in plain text, so
# do not pass a secret in this way. Do not commit the file.
#
# If a job is canceled after the deploy but before the result is stored, this step fails in the
# repeated job. To continue, store the result by hand: in your own shell, set HOLDFAST_STORE and
# GITHUB_RUN_ID, write the result to staging.url, and run the first three lines of the step's
# script. Then repeat the job.
#
#      - name: Read the result of staging
#        id: staging
#        shell: bash
#        run: |
#          key=deploy-staging-$GITHUB_RUN_ID
#          finished=$(once status "$key" | cut -f 4)
#          url=$(once --wait 1m --on-crash rerun "$key-url-$finished" -- grep . staging.url)
#          echo "url=$url" >>"$GITHUB_OUTPUT"
