import { hostFromBytes } from '../../network/address.ts';
import { CodecError } from '../../errors.ts';

/*
 * Encodes DNS queries and extracts the addresses from responses (RFC 1035 section 4).
 *
 *   header: id, flags, 4 counts    question: name type class    record: name type class ttl length data
 *
 * A response is untrusted network input. We do not need its names, so we skip them without following
 * compression pointers, chains of which can keep a decoder busy for seconds. Work is linear in the message
 * size (at most 64 KiB), and any input yields either a list of addresses or a typed error.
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
  readonly record: AddressRecord;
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
  for (let i = 0; i < answerCount; i += 1) {
    const host = readAddress(reader);
    if (host !== null) hosts.push(host);
  }
  return { id, responseCode: flags & RESPONSE_CODE_MASK, hosts };
}

/** Returns a record's address, or null if it is not an address record. */
function readAddress(reader: Reader): string | null {
  reader.skipName();
  const type = reader.uint16();
  const recordClass = reader.uint16();
  reader.skip(4);
  const data = reader.bytes(reader.uint16());
  if (recordClass !== CLASS_INTERNET) return null;
  if (type !== RECORD_TYPE.A && type !== RECORD_TYPE.AAAA) return null;
  if (data.length !== (type === RECORD_TYPE.A ? 4 : 16))
    throw malformed('an address has the wrong length');
  return hostFromBytes(data);
}

class Reader {
  readonly #message: Uint8Array;
  #at = 0;

  constructor(message: Uint8Array) {
    this.#message = message;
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

const RECORD_TYPE = { A: 1, AAAA: 28 } as const;
const CLASS_INTERNET = 1;
const RESPONSE_FLAG = 0x8000;
/** A bit in the first flags byte. */
const RECURSION_DESIRED = 0x01;
const RESPONSE_CODE_MASK = 0xf;
const POINTER_MARK = 0xc0;
const MAX_LABEL_LENGTH = 63;
const MAX_NAME_LENGTH = 253;
/** Visible ASCII except the dot. The system resolver handles other names. */
const LABEL = /^[\x21-\x2d\x2f-\x7e]{1,63}$/;
