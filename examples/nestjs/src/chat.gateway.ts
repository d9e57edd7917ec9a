import {
  ConnectedSocket,
  MessageBody,
  SubscribeMessage,
  WebSocketGateway,
} from '@nestjs/websockets';
import type { Socket } from 'socket.io';

/** A chat whose rooms span all replicas. Nothing here knows of the cluster. */
@WebSocketGateway()
export class ChatGateway {
  @SubscribeMessage('join')
  async join(@ConnectedSocket() socket: Socket, @MessageBody() room: unknown): Promise<boolean> {
    await socket.join(`chat:${String(room)}`);
    return true;
  }

  @SubscribeMessage('say')
  say(@ConnectedSocket() socket: Socket, @MessageBody() text: unknown): void {
    socket.to([...socket.rooms]).emit('said', text);
  }
}
