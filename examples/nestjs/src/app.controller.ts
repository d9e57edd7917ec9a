import { Controller, Get, Param, Put, ServiceUnavailableException } from '@nestjs/common';
import type { Table } from 'networkdb';
import { json, Network, NetworkDB, TimeoutError } from 'networkdb';

@Controller()
export class AppController {
  private readonly flags: Table<boolean>;

  constructor(
    private readonly db: NetworkDB,
    private readonly network: Network,
  ) {
    this.flags = network.table('flags', json<boolean>(), { lifetime: 'network' });
  }

  /** For the load balancer's health check. */
  @Get('ready')
  ready(): { replicas: number } {
    if (this.db.localMember.isDraining) throw new ServiceUnavailableException();
    return { replicas: this.network.peers().length };
  }

  @Get('flags/:name')
  read(@Param('name') name: string): { isOn: boolean } {
    return { isOn: this.flags.get(name) ?? false };
  }

  /** Answers when every replica has the flag, or after 2 s if one is frozen. A real service guards this route. */
  @Put('flags/:name')
  async turnOn(@Param('name') name: string): Promise<void> {
    this.flags.set(name, true);
    await this.network.flush({ timeoutMs: 2_000 }).catch((error: unknown) => {
      if (!(error instanceof TimeoutError)) throw error;
    });
  }
}
