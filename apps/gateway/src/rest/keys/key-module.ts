import { Module } from '@nestjs/common';
import { KeyController } from './key-controller.ts';
import { ManyKeysController } from './many-keys-controller.ts';

/** Single keys, and loads of many. */
@Module({ controllers: [KeyController, ManyKeysController] })
export class KeyModule {}
