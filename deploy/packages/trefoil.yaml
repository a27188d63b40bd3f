# Configuration of the service. `trefoil config --reference` explains every key, `trefoil check /etc/trefoil/trefoil.yaml` this file.
server: {http_listen_address: 127.0.0.1}
common: {path_prefix: /var/lib/trefoil}
# For nightly backups, set `trefoil.backup.destination` to a bucket such as s3://BUCKET/PREFIX, or to /var/lib/trefoil-backup.
