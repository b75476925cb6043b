/** Parses `/etc/fstab`. */
import { resolve } from 'node:path';

/**
 * The mount points that this machine mounts by itself, at boot or on access. Any other may be mounted by a service as it starts,
 * and so cannot be required before that.
 */
export function bootMounts(fstab: string): ReadonlySet<string> {
  const points = fstab.split('\n').flatMap((line) => {
    const [source = '#', point = '', , options = ''] = line.trim().split(/\s+/u);
    const list = options.split(',');
    if (source.startsWith('#') || (list.includes('noauto') && !list.includes('x-systemd.automount'))) return [];
    return point.startsWith('/') ? resolve(point.replaceAll('\\040', ' ')) : [];
  });
  return new Set(points);
}
