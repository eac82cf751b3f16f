# kcat without a group: kcat.sh ADDRESS TOPIC UNUSED [NAME=VALUE]. See ../reader.ts.
exec kcat -C -b "$1" -t "$2" -q -u -f '%t %p %o %s\n' ${4:+-X "$4"}
