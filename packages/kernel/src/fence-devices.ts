/** Names the fence devices in a message. A name alone, such as `power`, would read as an ordinary word. */

/** Continues a sentence such as "n1 was fenced". Empty without devices. */
export const byDevices = (devices: readonly string[]): string =>
  devices.length === 0 ? '' : ` by the device${devices.length === 1 ? '' : 's'} ${devices.join(', ')}`;
