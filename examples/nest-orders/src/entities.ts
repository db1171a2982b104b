import { Column, Entity, PrimaryGeneratedColumn } from 'typeorm';

@Entity('orders')
export class Order {
  @PrimaryGeneratedColumn() id!: number;
  @Column('int') total!: number;
  @Column('text', { default: 'new' }) state!: 'new' | 'cancelled' | 'paid' | 'shipped';
  @Column('text', { nullable: true }) parcel!: string | null;
}

@Entity('reports')
export class Report {
  @PrimaryGeneratedColumn() id!: number;
  @Column('timestamptz') time!: Date;
  @Column('int') shipped!: number;
}
