import { CodecError } from '../../runtime/errors.ts';
import { MESSAGE_TYPE } from '../messages.ts';
import { Refusal } from './refusal.ts';

/** The type byte of a packet message. Compound, compressed and user messages are unwrapped earlier. */
export type PacketType =
  | typeof MESSAGE_TYPE.ping
  | typeof MESSAGE_TYPE.indirectPing
  | typeof MESSAGE_TYPE.ack
  | typeof MESSAGE_TYPE.suspect
  | typeof MESSAGE_TYPE.alive
  | typeof MESSAGE_TYPE.dead
  | typeof MESSAGE_TYPE.nack;

/** Whether a type byte belongs to a packet message. */
export function isPacketType(type: number): type is PacketType {
  return (type >= MESSAGE_TYPE.ping && type <= MESSAGE_TYPE.dead) || type === MESSAGE_TYPE.nack;
}

/** Rejects a message of an unknown type, which is either junk or from a newer version. */
export function refuseType(type: number): Refusal {
  return new Refusal('ERR_CODEC_UNSUPPORTED', () => {
    const text = `no packet message has type ${type}`;
    return new CodecError('ERR_CODEC_UNSUPPORTED', text, { type });
  });
}
