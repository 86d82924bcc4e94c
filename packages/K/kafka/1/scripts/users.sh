#!/bin/sh
# Gives Kafka the logins and rights in /etc/kafka/users, and removes those that are no longer there. Its lines are
#   login USER PASSWORD       the password as in Java properties
#   read|write USER TOPIC     the topic can end in *
set -euf
cd "$MESOS_SANDBOX"
tool() { sh /etc/kafka/tool "$@"; }

# The number of iterations tells the service's logins from those made with Kafka's tools, which stay as they are.
mark=iterations=8191

awk '$1 == "login" { print $2 }' /etc/kafka/users | sort -u >logins
while read -r user; do
  sed -n "s/^login $user /SCRAM-SHA-512=$mark,password=/p" /etc/kafka/users |
    tool ConfigCommand --alter --user "$user" --add-config-file /dev/stdin >/dev/null 2>&1 || # its errors can quote the password
    { echo "the password of $user was not set: the brokers do not answer, or it has a line break" >&2; exit 1; }
done <logins
tool ConfigCommand --describe --entity-type users >described
sed -n "s/.*user-principal '\(.*\)' are .*SCRAM-SHA-512=$mark.*/\1/p" described | sort -u - logins >ours

# Both lists have the lines USER OPERATION PATTERN RESOURCE NAME.
awk '
  function allow(operation, resource, name,   prefixed) {
    prefixed = name != "*" && sub(/\*$/, "", name)
    print $2, operation, prefixed ? "PREFIXED" : "LITERAL", resource, name
  }
  function own(operation, resource) { allow(operation, resource, $2); allow(operation, resource, $2 ".*") }
  $1 == "read" { allow("READ", "TOPIC", $3); own("READ", "GROUP") }
  $1 == "write" { allow("WRITE", "TOPIC", $3); allow("CREATE", "TOPIC", $3); own("WRITE", "TRANSACTIONAL_ID") }
' /etc/kafka/users | sort -u >wanted
tool AclCommand --list >listed
awk -F '[=,)]' '
  FILENAME == "ours" { ours["User:" $0] = $0; next }
  /^Current ACLs/ { on = $2 ~ /^(TOPIC|GROUP|TRANSACTIONAL_ID)$/ && $4 !~ /[ \t]/ && NF == 7 ? $6 " " $2 " " $4 : "" }
  on != "" && ($2 in ours) && $4 == "*" && $6 ~ /^(READ|WRITE|CREATE)$/ && $8 == "ALLOW" { print ours[$2], $6, on }
' ours listed >present

without() { awk 'FILENAME == ARGV[1] { seen[$0]; next } !($0 in seen)' "$2" "$1"; }

# Changes the rights on its input with few starts of Java.
change() {
  awk '
    { sub(/_/, "-", $4); key = "--allow-principal=User:" $1 " --operation=" $2 " --resource-pattern-type=" $3 }
    { all[key] = all[key] " --" tolower($4) "=" $5 }
    END { for (key in all) print key all[key] }' |
    while read -r arguments; do
      # shellcheck disable=SC2086 # no name has a blank
      tool AclCommand "$@" $arguments </dev/null
    done
}

without wanted present | change --add
without present wanted | change --remove --force
for user in $(without ours logins); do
  tool ConfigCommand --alter --user "$user" --delete-config SCRAM-SHA-512
done
