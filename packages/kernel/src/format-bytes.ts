const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];

/** `312 B`, `4.2 KiB`, `112 MiB`. */
export function formatBytes(bytes: number): string {
  const power = Math.max(
    0,
    units.findLastIndex((_, index) => bytes >= 1024 ** index),
  );
  return `${Number((bytes / 1024 ** power).toFixed(1))} ${units[power]}`;
}
