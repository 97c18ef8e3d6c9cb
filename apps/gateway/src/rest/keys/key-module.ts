import { Module } from '@nestjs/common';
import { KeyController } from './key-controller.ts';

/** Single keys. */
@Module({ controllers: [KeyController] })
export class KeyModule {}
