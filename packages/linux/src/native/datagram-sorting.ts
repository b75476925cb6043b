/**
 * Has the kernel route non-urgent datagrams to a second socket that no thread polls. They cause no wake-up, and are
 * read when the thread next wakes for another reason.
 *
 * The kernel classifies datagrams by their first four bytes with a classic BPF program, which needs no privileges.
 */
import { deferrablePrefix } from '@systole/messaging';
import type { Call, Koffi, Library } from './library.ts';

/** From <asm-generic/socket.h>. */
const socketLevel = 1;
const sharedPort = 15;
const filterDatagrams = 26;
const chooseSocket = 51;
/**
 * With multicast, both sockets get a copy of every datagram and each filters its own. Socket filters see the UDP header
 * too.
 */
const udpHeaderBytes = 8;

/** `struct sock_filter` from <linux/filter.h>: opcode, jump offsets if true and if false, and operand. */
type Instruction = readonly [operation: number, ifSo: number, ifNot: number, value: number];
const loadWord = 0x20;
const skipUnlessEqual = 0x15;
const answer = 0x06;
const whole = 0xffffffff;

const byUrgency = (at: number, patient: number, others: number): readonly Instruction[] => [
  [loadWord, 0, 0, at],
  [skipUnlessEqual, 0, 1, deferrablePrefix],
  [answer, 0, 0, patient],
  [answer, 0, 0, others],
];

export interface DatagramSorting {
  /**
   * Routes non-urgent multicast datagrams to `second` and the rest to `first`. Returns false if the kernel does not
   * support it.
   */
  readonly sortGroup: (first: number, second: number) => boolean;
  /** Sets SO_REUSEPORT on `first`, so that a second socket can then bind to the same address. */
  readonly share: (first: number) => boolean;
  /** Like `sortGroup`, for two sockets that share a unicast address. */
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
      attach(second, filterDatagrams, byUrgency(udpHeaderBytes, whole, 0)) &&
      attach(first, filterDatagrams, byUrgency(udpHeaderBytes, 0, whole)),
    share,
    sortShared: (second) => attach(second, chooseSocket, byUrgency(0, 1, 0)),
  };
}
