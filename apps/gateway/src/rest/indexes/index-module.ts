import { Module } from '@nestjs/common';
import { IndexController } from './index-controller.ts';

/** Secondary indexes. */
@Module({ controllers: [IndexController] })
export class IndexModule {}
