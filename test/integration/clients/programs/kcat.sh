# kcat without a group: kcat.sh ADDRESS TOPIC UNUSED [NAME=VALUE]. See ../reader.ts.
set -- -C -b "$1" -t "$2" -q -u -f '%t %p %o %s\n' ${4:+-X "$4"} ${READER_OFFSET:+-o "$READER_OFFSET"}
if [ -n "$READER_MECHANISM" ]; then
  set -- "$@" -X security.protocol=SASL_PLAINTEXT -X "sasl.mechanism=$READER_MECHANISM"
  if [ "$READER_MECHANISM" = OAUTHBEARER ]; then
    set -- "$@" -X enable.sasl.oauthbearer.unsecure.jwt=true -X "sasl.oauthbearer.config=principal=$READER_USER"
  else
    set -- "$@" -X "sasl.username=$READER_USER" -X "sasl.password=$READER_SECRET"
  fi
fi
exec kcat "$@"
