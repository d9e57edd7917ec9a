import { hostFromBytes } from '../../network/address.ts';
import { CodecError } from '../../errors.ts';
import type { Address } from '../../network/transport.ts';

/*
 * Encodes DNS queries and extracts the addresses and SRV records from responses (RFC 1035 section 4).
 *
 *   header: id, flags, 4 counts    question: name type class    record: name type class ttl length data
 *
 * A response is untrusted network input. Chains of compression pointers can keep a decoder busy for seconds, so we
 * skip all names but the targets of SRV records, and bound the steps in each of those. Work is linear in the message
 * size (at most 64 KiB), and any input yields either an answer or a typed error.
 */

/** Address record types. Each is queried separately, because many servers refuse ANY (RFC 8482). */
export type AddressRecord = 'A' | 'AAAA';

/** A decoded response. */
export interface DnsAnswer {
  /** The id of the query. */
  readonly id: number;
  /** The RCODE: 0 for success, 3 if the name does not exist. */
  readonly responseCode: number;
  /** The addresses in the answer section, in canonical form. CNAMEs and other records are skipped. */
  readonly hosts: readonly string[];
  /** The targets and ports of the SRV records in that section. */
  readonly services: readonly Address[];
  /** Whether the server had more records than fit. */
  readonly isCut: boolean;
}

/** Whether the name is valid in DNS as it is. Other names are left to the system resolver. */
export function isDnsName(host: string): boolean {
  const name = host.endsWith('.') ? host.slice(0, -1) : host;
  return name.length <= MAX_NAME_LENGTH && name.split('.').every((label) => LABEL.test(label));
}

/**
 * Encodes a query.
 *
 * @param question - `id` is a uint16; `host` must pass {@link isDnsName} and is treated as fully qualified
 */
export function encodeQuestion(question: {
  readonly id: number;
  readonly host: string;
  readonly record: AddressRecord | 'SRV';
}): Uint8Array {
  const { id, host, record } = question;
  const labels = host.split('.').filter((label) => label !== '');
  const name = labels.flatMap((label) => [label.length, ...new TextEncoder().encode(label)]);
  const header = [id >> 8, id & 0xff, RECURSION_DESIRED, 0, 0, 1, 0, 0, 0, 0, 0, 0];
  return Uint8Array.of(...header, ...name, 0, 0, RECORD_TYPE[record], 0, CLASS_INTERNET);
}

/**
 * Decodes a response.
 *
 * @throws CodecError with `ERR_CODEC_TRUNCATED` or `ERR_CODEC_MALFORMED` for invalid input
 */
export function decodeAnswer(message: Uint8Array): DnsAnswer {
  const reader = new Reader(message);
  const id = reader.uint16();
  const flags = reader.uint16();
  const questionCount = reader.uint16();
  const answerCount = reader.uint16();
  reader.skip(4); // counts of the authority and additional sections, which we ignore
  if ((flags & RESPONSE_FLAG) === 0) throw malformed('it is a query');
  for (let i = 0; i < questionCount; i += 1) {
    reader.skipName();
    reader.skip(4);
  }
  const hosts: string[] = [];
  const services: Address[] = [];
  for (let i = 0; i < answerCount; i += 1) {
    const found = readRecord(reader);
    if (typeof found === 'string') hosts.push(found);
    else if (found !== null) services.push(found);
  }
  const isCut = (flags & TRUNCATED_FLAG) !== 0;
  return { id, responseCode: flags & RESPONSE_CODE_MASK, hosts, services, isCut };
}

/** Returns the host of an address record, the target of an SRV record, or null for any other record. */
function readRecord(reader: Reader): string | Address | null {
  reader.skipName();
  const type = reader.uint16();
  const recordClass = reader.uint16();
  reader.skip(4);
  const length = reader.uint16();
  const inData = reader.copy();
  const data = reader.bytes(length);
  if (recordClass !== CLASS_INTERNET) return null;
  if (type === RECORD_TYPE.SRV) {
    inData.skip(4); // priority and weight
    const port = inData.uint16();
    return { host: inData.name(), port };
  }
  if (type !== RECORD_TYPE.A && type !== RECORD_TYPE.AAAA) return null;
  if (data.length !== (type === RECORD_TYPE.A ? 4 : 16))
    throw malformed('an address has the wrong length');
  return hostFromBytes(data);
}

class Reader {
  readonly #message: Uint8Array;
  #at: number;

  constructor(message: Uint8Array, at = 0) {
    this.#message = message;
    this.#at = at;
  }

  copy(): Reader {
    return new Reader(this.#message, this.#at);
  }

  bytes(length: number): Uint8Array {
    const start = this.#at;
    this.#at += length;
    if (this.#at <= this.#message.length) return this.#message.subarray(start, this.#at);
    throw new CodecError('ERR_CODEC_TRUNCATED', 'the DNS response is truncated');
  }

  skip(length: number): void {
    this.bytes(length);
  }

  uint8(): number {
    return this.bytes(1)[0] as number;
  }

  uint16(): number {
    return this.uint8() * 256 + this.uint8();
  }

  /** Reads a name, and follows its compression pointers. The reader is of no use afterwards. */
  name(): string {
    let name = '';
    for (let steps = 0; steps < MAX_NAME_STEPS && name.length <= MAX_NAME_LENGTH + 1; steps += 1) {
      const length = this.uint8();
      if (length === 0) return name.slice(1);
      if (length >= POINTER_MARK) this.#at = (length - POINTER_MARK) * 256 + this.uint8();
      else if (length > MAX_LABEL_LENGTH) throw malformed('unknown label type');
      else name += `.${String.fromCharCode(...this.bytes(length))}`;
    }
    throw malformed('a name is too long');
  }

  /** Skips labels up to the end of the name or a compression pointer. */
  skipName(): void {
    for (let length = this.uint8(); length !== 0; length = this.uint8()) {
      if (length >= POINTER_MARK) return this.skip(1);
      if (length > MAX_LABEL_LENGTH) throw malformed('unknown label type');
      this.skip(length);
    }
  }
}

function malformed(what: string): CodecError {
  return new CodecError('ERR_CODEC_MALFORMED', `invalid DNS response: ${what}`);
}

const RECORD_TYPE = { A: 1, AAAA: 28, SRV: 33 } as const;
const CLASS_INTERNET = 1;
const RESPONSE_FLAG = 0x8000;
const TRUNCATED_FLAG = 0x0200;
/** A bit in the first flags byte. */
const RECURSION_DESIRED = 0x01;
const RESPONSE_CODE_MASK = 0xf;
const POINTER_MARK = 0xc0;
const MAX_LABEL_LENGTH = 63;
const MAX_NAME_LENGTH = 253;
/** Labels and pointers. */
const MAX_NAME_STEPS = 32;
/** Visible ASCII except the dot. The system resolver handles other names. */
const LABEL = /^[\x21-\x2d\x2f-\x7e]{1,63}$/;
