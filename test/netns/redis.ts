/** Boot commands for Redis: each machine gets its own data directory, and can resolve the other nodes' names. */
export const prepareRedis = [
  'mount -t tmpfs tmpfs /var/lib/redis',
  'mkdir -p /run/redis /run/etc',
  'chown redis /var/lib/redis /run/redis',
  String.raw`printf 'bind 0.0.0.0\nprotected-mode no\ndir /var/lib/redis\nrepl-diskless-sync yes\nrepl-diskless-sync-delay 0\n' >/run/etc/redis.conf`,
  String.raw`printf '127.0.0.1 localhost\n10.77.0.1 n1\n10.77.0.2 n2\n10.77.0.3 n3\n' >/run/etc/hosts`,
  'mount --bind /run/etc/redis.conf /etc/redis/redis.conf',
  'mount --bind /run/etc/hosts /etc/hosts',
  '',
].join(' && ');
