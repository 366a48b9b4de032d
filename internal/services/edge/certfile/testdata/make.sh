#!/bin/sh
# Makes the files of the tests in the current folder, with OpenSSL 3.
set -eu

# issue NAME ISSUER DAYS EXTENSION [OPTION...] certifies NAME.key.
issue() {
  name=$1 issuer=$2 days=$3 extension=$4
  shift 4
  openssl req -x509 -config /dev/null -key "$name.key" -subj "/CN=$name" -CA "$issuer.crt" -CAkey "$issuer.key" -days "$days" \
    -addext "$extension" -out "$name.crt" "$@"
}
curve() { openssl ecparam -genkey -name "${2:-prime256v1}" -out "$1.key"; }
pack() {
  name=$1
  shift
  openssl pkcs12 -export -in rsa.crt -inkey rsa.key -certfile issuers.crt -passout pass:sésame "$@" | base64 >"$name.p12"
}
names='subjectAltName=DNS:Shop.example.com,DNS:*.example.com,DNS:shop.example.com,IP:192.0.2.1' ca=basicConstraints=CA:true

for name in root upper lower brief ec sha1 nameless client late negative; do curve $name; done
curve p224 secp224r1
curve koblitz secp256k1
openssl genrsa -out rsa.key 2048
openssl genrsa -out rsa1024.key 1024
openssl genpkey -algorithm ed25519 -out ed25519.key

openssl req -x509 -key root.key -subj /CN=root -days 900 -out root.crt
issue upper root 800 $ca
issue lower upper 700 $ca
issue brief root 1 $ca
for name in rsa ec ed25519 rsa1024 p224 koblitz; do issue $name lower 90 "$names"; done
issue late brief 90 "$names"
issue sha1 lower 90 "$names" -sha1
issue client lower 90 "$names" -addext extendedKeyUsage=clientAuth
issue negative lower 90 "$names" -set_serial -5
issue nameless lower 90 keyUsage=digitalSignature
cat root.crt upper.crt lower.crt >issuers.crt

openssl rsa -in rsa.key -traditional -out pkcs1.key
openssl rsa -in rsa.key -traditional -aes128 -passout pass:sésame -out encrypted1.key
openssl pkey -in rsa.key -aes256 -passout pass:sésame -out encrypted8.key
openssl x509 -in rsa.crt -text -out described.crt
openssl x509 -in rsa.crt -outform der | base64 >rsa.der
openssl req -new -key rsa.key -subj /CN=rsa -out rsa.csr
openssl crl2pkcs7 -nocrl -certfile rsa.crt -out rsa.p7b

pack modern
pack legacy -legacy
pack des -keypbe PBE-SHA1-3DES -certpbe PBE-SHA1-3DES -macalg sha384
pack open -passout pass:
pack open-legacy -legacy -passout pass:
pack plain -keypbe NONE -certpbe NONE -nomac
pack camellia -keypbe camellia-256-cbc
pack slow -iter 600001
pack keyless -nokeys
base64 -d modern.p12 | openssl pkcs12 -passin pass:sésame -nodes -out bags.pem
