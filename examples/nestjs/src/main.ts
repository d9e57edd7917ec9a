import 'reflect-metadata';

import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { IoAdapter } from '@nestjs/platform-socket.io';
import { ScheduleModule } from '@nestjs/schedule';
import { Network } from 'networkdb';
import { createAdapter } from 'networkdb/socket.io';
import type { Server, ServerOptions } from 'socket.io';

import { AppController } from './app.controller.js';
import { ChatGateway } from './chat.gateway.js';
import { ClusterModule } from './cluster.module.js';
import { JobsService } from './jobs.service.js';

@Module({
  imports: [ClusterModule, ScheduleModule.forRoot()],
  controllers: [AppController],
  providers: [JobsService, ChatGateway],
})
class AppModule {}

const app = await NestFactory.create(AppModule);

class ClusterIoAdapter extends IoAdapter {
  override createIOServer(port: number, options?: ServerOptions): Server {
    const adapter = createAdapter(app.get(Network));
    return super.createIOServer(port, { ...options, adapter } as ServerOptions);
  }
}

app.useWebSocketAdapter(new ClusterIoAdapter(app));
app.enableShutdownHooks();
await app.listen(process.env.PORT ?? 3000, process.env.HOST ?? '0.0.0.0');
console.log(`serving ${await app.getUrl()}`);
