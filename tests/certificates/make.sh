#!/bin/sh
# Makes the certificates of the tests: an authority, the server on 127.0.0.1, a client, and a server that signs for itself.
set -e
cd "$(dirname "$0")"
new="openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -noenc -days 36500"
$new -subj "/CN=Tests of Trefoil" -keyout authority.key -out authority.pem
signed="$new -CA authority.pem -CAkey authority.key -addext basicConstraints=critical,CA:false"
$signed -subj /CN=server -addext subjectAltName=IP:127.0.0.1 -keyout server.key -out server.pem
$signed -subj /CN=client -keyout client.key -out client.pem
$new -subj /CN=shop -addext subjectAltName=IP:127.0.0.1,DNS:shop.example -keyout self-signed.key -out self-signed.pem
rm authority.key
# Certificates of old devices. OpenSSL makes version 1 only before its release 3.2.
openssl req -new -key client.key -subj /CN=old | openssl x509 -req -key client.key -days 36500 -out version-1.pem
openssl req -x509 -newkey rsa:1024 -noenc -days 36500 -subj /CN=old -addext subjectAltName=IP:127.0.0.1 -keyout rsa-1024.key -out rsa-1024.pem
rm rsa-1024.key
