# The releases that the checkout must stay compatible with, the newest first. README.md explains the checks.
#
# commit:   the full hash of the release.
# checks:   the checks that apply. Without this key, all do, except formats and schema.
# except:   checks of something that the release did not have yet.
# nightly:  slow checks that add little to those of a newer release. Only `make compat FORMATS=1`, a part of `make check`, runs them.
# accepted: by check, differences that break no user, each with the reason. The key is the line that the check reports.

- commit: d8c4b0559a6521d4687d166786a79040f72b9ebd
  accepted:
    terraform:
      'examples/invoices/deploy/production: variable secrets was map(string) and is string': &sameJSON
        These roots show what kesita init writes, and a team keeps its own. Both forms take the same JSON in TF_VAR_secrets.
      'examples/invoices/deploy/production: the default of secrets was null and is "null"': *sameJSON
      'examples/invoices/deploy/staging: variable secrets was map(string) and is string': *sameJSON
      'examples/invoices/deploy/staging: the default of secrets was null and is "null"': *sameJSON
      'examples/shop/deploy/production: variable secrets was map(string) and is string': *sameJSON
      'examples/shop/deploy/production: the default of secrets was null and is "null"': *sameJSON
      'examples/shop/deploy/staging: variable secrets was map(string) and is string': *sameJSON
      'examples/shop/deploy/staging: the default of secrets was null and is "null"': *sameJSON

- commit: 56eface97c5873ee90aa786ed8aee8ecc073a798
  nightly: &runs [guide, commands, settings, output, data, rolling, adopted]
  accepted:
    terraform: &exampleRoots
      "examples/invoices/kubernetes: the module is gone": &copied
        It was a root with a backend, to be copied. Copies keep working; the Kubernetes suite applies one from its testdata.
      "examples/shop/kubernetes: the module is gone": *copied

- commit: ba3f66a3c5c4c6dab4c45397e526c1b11f78cb1b
  nightly: *runs
  accepted:
    terraform: *exampleRoots
    output: &noGuards
      "no longer true: kesita adopt: .guarded[] is a string": &empty The list is still there. It is empty, because an adopted database's tables need no guard.
      "no longer true: kesita adopt: .left_out[] is a string": *empty
      "no longer true: kesita adopt (the plan): .guarded[] is a string": *empty
      "no longer true: kesita adopt (the plan): .left_out[] is a string": *empty
      "no longer true: kesita adopt (again): .guarded[] is a string": *empty
      "no longer true: kesita adopt (the plan to undo): .unguarded[] is a string": *empty
      "no longer true: kesita adopt (undo): .unguarded[] is a string": *empty

- commit: 1121f21bc244b2a63618e4848c4239099ccdc2ed
  nightly: *runs
  accepted:
    terraform:
      "examples/invoices/kubernetes: the module is gone": *copied
    output: *noGuards

- commit: 3d84e3aa7dd10edeec3e6d07bbf6feb216996c62
  except: [adopted]
  nightly: *runs
  accepted:
    terraform:
      'modules/postgres: the default of server_version was "17" and is null': a new server still gets 17, and an existing one keeps its version

# Its Go packages, commands and Terraform inputs were replaced before the promises were made; docs/upgrade.md says where the replacements are listed.
- commit: a0b176f357a313b955bb06eb9d484515b53477a6
  checks: [guide, addresses, data]
  nightly: *runs
  accepted:
    data:
      "product: workflow_coordination.quarantine or one of its columns is gone": &moved
        Its rows move to the table set_aside. The check goes on to list and retry the quarantined work.
      "corpus: workflow_coordination.quarantine or one of its columns is gone": *moved

# Commits between these releases whose databases have formats of their own. `make compat FORMATS=1` adds them to the data check.
- commit: 8d440a064dba53db0d29226f977b1b34d978d059 # coordination schema 9
  checks: [formats]
- commit: 1b4ab38795d6b6fb91cb91d4c18a733c94eab043 # coordination schema 8
  checks: [formats]
- commit: 764a9c088196e2d983c3338a2328949d59760406 # coordination schema 6
  checks: [formats]
- commit: 0c36bbecf264b2e161d303248e12d28b97a8b0d3 # corpus 7
  checks: [formats]
- commit: 0dcd49a5d678027c96a48bc90dcb7e8338b3739f # product 8
  checks: [formats]
- commit: de3fd9237e14fee2271e9b0fce6fc5fd60421fa6 # product 7
  checks: [formats]
- commit: 0f607bdbf43be4790c994f74597fbcb3e520f527 # corpus 6
  checks: [formats]
- commit: 09840d784965534edbf026a82a3906160df843f4 # coordination schema 3
  checks: [formats]
- commit: a91900722efcaa247a188471122fe00094b44d95 # coordination schema 2
  checks: [formats]
- commit: e25e2b0129d8df4c746aef52a55b8aed4c25e9e6 # product 5, corpus 4, the ledger with epochs
  checks: [formats]
- commit: 3a8736111b2bd2084eebb2746d7e5dc165b2fa35 # product 4, the first forms of product 5 and corpus 4
  checks: [formats]
- commit: 04f938ba0f0c2a0f5777472fecb0dd5a9a897522 # product 3, corpus 3, a coordination schema between 1 and 2
  checks: [formats]
  accepted:
    data:
      "product: rows of workflow_coordination.allowed are lost or changed":
        They are the API's rights, not data. Product's migration 5 replaces them with functions that ask for a key.

# Commits before the first release. They lack programs that the data check needs, so their SQL is installed directly.
- commit: 036f9abd1bb3fcb100a055bbd2753f7cf135be44 # corpus 2
  checks: [schema]
- commit: 4d06cc19a53ea4028a5b5d5cdcf127f3b9227456 # product 2
  checks: [schema]
