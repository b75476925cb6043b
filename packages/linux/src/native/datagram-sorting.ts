/**
 * Has the kernel sort a socket's datagrams: those whose header says that they can wait go to a second socket, which nobody
 * waits for. So they wake no thread; whoever wakes for something else reads them then.
 *
 * The kernel looks at the first four bytes, with a program of its packet filter's old kind, which needs no rights.
 */
import { patientBeginning } from '@systole/messaging';
import type { Call, Koffi, Library } from './library.ts';

/** From <asm-generic/socket.h>. */
const socketLevel = 1;
const sharedPort = 15;
const filterDatagrams = 26;
const chooseSocket = 51;
/** Of a group each socket gets a copy of each datagram, and drops what its filter says; that one sees UDP's header too. */
const udpHeaderBytes = 8;

/** From <linux/filter.h>: what an instruction does, how many it skips if so and if not, and its number. */
type Instruction = readonly [operation: number, ifSo: number, ifNot: number, value: number];
const loadWord = 0x20;
const skipUnlessEqual = 0x15;
const answer = 0x06;
const whole = 0xffffffff;

const byPatience = (at: number, patient: number, others: number): readonly Instruction[] => [
  [loadWord, 0, 0, at],
  [skipUnlessEqual, 0, 1, patientBeginning],
  [answer, 0, 0, patient],
  [answer, 0, 0, others],
];

export interface DatagramSorting {
  /** `second` gets what can wait of what comes to the group, `first` the rest. False: the kernel does not do that. */
  readonly sortGroup: (first: number, second: number) => boolean;
  /** Lets `first` share its address with a second socket, to be bound to it after this. */
  readonly share: (first: number) => boolean;
  /** The same as `sortGroup`, where the second shares an address of this machine with the first. */
  readonly sortShared: (second: number) => boolean;
}

export function declareSorting(c: Library, koffi: Koffi): DatagramSorting {
  const setOption: Call = c.func('int setsockopt(int, int, int, const void *, uint32_t)');
  const attach = (socket: number, option: number, program: readonly Instruction[]): boolean => {
    const instructions = new DataView(new ArrayBuffer(8 * program.length));
    for (const [index, [operation, ifSo, ifNot, value]] of program.entries()) {
      instructions.setUint16(8 * index, operation, true);
      instructions.setUint8(8 * index + 2, ifSo);
      instructions.setUint8(8 * index + 3, ifNot);
      instructions.setUint32(8 * index + 4, value, true);
    }
    const bytes = new Uint8Array(instructions.buffer);
    const pointer: bigint = koffi.address(bytes);
    const filter = new BigUint64Array([BigInt(program.length), pointer]); // struct sock_fprog
    return setOption(socket, socketLevel, option, filter, filter.byteLength) === 0;
  };
  const share = (socket: number): boolean =>
    setOption(socket, socketLevel, sharedPort, new Int32Array([1]), Int32Array.BYTES_PER_ELEMENT) === 0;
  return {
    sortGroup: (first, second) =>
      attach(second, filterDatagrams, byPatience(udpHeaderBytes, whole, 0)) &&
      attach(first, filterDatagrams, byPatience(udpHeaderBytes, 0, whole)),
    share,
    sortShared: (second) => attach(second, chooseSocket, byPatience(0, 1, 0)),
  };
}
