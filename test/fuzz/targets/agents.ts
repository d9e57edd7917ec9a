import { readAgentMessage } from '../../../src/gateway/messages.ts';
import { readRelayMessage } from '../../../src/gateway/relay.ts';
import { CodecError } from '../../../src/runtime/errors.ts';
import { utf8 } from '../samples.ts';
import type { FuzzTarget } from '../target.ts';

/** Targets for messages from agents to a gateway. */
export function agentTargets(): FuzzTarget[] {
  const hello = { token: 'secret', state: { page: '/' }, session: 's1', dial: 1 };
  const messages = [
    { hello },
    { beat: 1 },
    { state: [1, null] },
    { ask: 7, body: { want: 'work' } },
  ];
  return [
    {
      name: 'message of an agent',
      seeds: messages.map((message) => utf8(JSON.stringify(message))),
      run: (bytes) => {
        const message = readAgentMessage(new TextDecoder().decode(bytes));
        if (message === null) throw new CodecError('ERR_CODEC_MALFORMED', 'invalid agent message');
        return message;
      },
    },
    {
      name: 'call between gateways',
      seeds: [
        '{"ask":1,"id":"a","body":[]}',
        '{"remove":2,"id":"a"}',
        '{"answer":1,"text":"{}"}',
      ].map((text) => utf8(text)),
      run: (bytes) => {
        try {
          return readRelayMessage(JSON.parse(new TextDecoder().decode(bytes)));
        } catch (error) {
          if (!(error instanceof SyntaxError) && !/invalid relay/.test(String(error))) throw error;
          throw new CodecError('ERR_CODEC_MALFORMED', 'invalid relay message');
        }
      },
    },
  ];
}
