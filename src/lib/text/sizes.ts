// Formats numbers of bytes.

/** In powers of 1024: `1.5 GiB`. */
export function binarySize(bytes: number): string {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  let value = bytes;
  let unit = 0;
  while (value >= 1024 && unit < units.length - 1) {
    value /= 1024;
    unit++;
  }
  return `${unit === 0 ? value : value.toFixed(1)} ${units[unit]}`;
}

/** In powers of 1000, as etcd prints sizes: `20 kB`, `2.1 GB`. */
export function decimalSize(bytes: number): string {
  if (bytes < 10) return `${bytes} B`;
  const units = ["B", "kB", "MB", "GB", "TB", "PB", "EB"];
  const power = Math.min(Math.floor(Math.log(bytes) / Math.log(1000)), units.length - 1);
  const value = Math.floor((bytes / 1000 ** power) * 10 + 0.5) / 10;
  if (value < 10) return `${value.toFixed(1)} ${units[power]}`;
  // Go rounds a half to the even neighbour.
  const half = value % 1 === 0.5;
  const rounded = half && Math.floor(value) % 2 === 0 ? Math.floor(value) : Math.round(value);
  return `${rounded} ${units[power]}`;
}
