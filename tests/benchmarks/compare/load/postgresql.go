package main

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"
)

// The tables are in ../stores.py.
const (
	acquireSQL = `
WITH lease AS (INSERT INTO leases VALUES ($1, now() + $3::interval))
INSERT INTO shards SELECT unnest($2::text[]), $1, 0`
	commitSQL = `UPDATE shards SET committed = $3 WHERE name = $2 AND owner = $1`
	renewSQL  = `
WITH lease AS (UPDATE leases SET expires = now() + $4::interval
               WHERE owner = $1 AND expires > now() RETURNING 1)
UPDATE shards SET committed = ($3::bigint[])[array_position($2::text[], name)]
WHERE name = ANY($2) AND owner = $1 AND EXISTS (SELECT FROM lease)`
	readSQL = `SELECT array_agg(committed) FROM shards WHERE name = ANY($1)`
)

// A postgresOwner has one row as its lease. A save is one statement, which pgx prepares once.
type postgresOwner struct {
	conn   *pgx.Conn
	name   string
	shards []string
}

func newPostgresOwner(ctx context.Context, name string) (owner, error) {
	conn, err := pgx.Connect(ctx, "postgres://postgres@"+servers()[0]+"/postgres?sslmode=disable")
	if err != nil {
		return nil, err
	}
	o := &postgresOwner{conn: conn, name: name, shards: shardNames(name)}
	_, err = conn.Exec(ctx, acquireSQL, name, o.shards, *session)
	return o, err
}

func (o *postgresOwner) save(ctx context.Context, offset int64) error {
	statement, arguments := commitSQL, []any{o.name, o.shards[0], offset}
	if *renews {
		offsets := make([]int64, len(o.shards))
		for i := range offsets {
			offsets[i] = offset
		}
		statement, arguments = renewSQL, []any{o.name, o.shards, offsets, *session}
	}
	tag, err := o.conn.Exec(ctx, statement, arguments...)
	if err == nil && tag.RowsAffected() != int64(len(o.shards)) {
		return errors.New("not the owner")
	}
	return err
}

func (o *postgresOwner) read(ctx context.Context) (offsets []int64, err error) {
	err = o.conn.QueryRow(ctx, readSQL, o.shards).Scan(&offsets)
	return offsets, err
}
