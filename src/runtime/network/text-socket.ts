/** A connection that carries text messages, such as a WebSocket. */
export interface TextSocket {
  /** Outgoing bytes that are still buffered. */
  readonly waitingBytes: number;
  /** Sends a message, unless the socket is closed. @param text - a string, or UTF-8 that sockets may share */
  send(text: string | Uint8Array): void;
  /** Closes gracefully, after any queued messages. @param reason - at most 123 bytes */
  close(code: number, reason: string): void;
  /** Closes immediately. */
  drop(): void;
}

/** Callbacks for a socket's events. */
export interface TextSocketHandlers {
  /** @param text - null for a binary message */
  message(text: string | null): void;
  /** Called once. @param code - the peer's close code */
  closed(code: number): void;
}
