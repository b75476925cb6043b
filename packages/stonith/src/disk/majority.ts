/**
 * Read and write quorums for fencing disks, as in sbd. A message must be written to a majority. A watcher must read one
 * of one or two disks, or two of three. The quorums intersect, so the target reads at least one disk that has the
 * message.
 */

export const disksMax = 3;

export const neededToWrite = (disks: number): number => Math.floor(disks / 2) + 1;

export const neededToRead = (disks: number): number => (disks <= 2 ? 1 : neededToWrite(disks));
