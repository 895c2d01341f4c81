package main

import (
	"context"
	"errors"
	"strconv"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	etcd "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// An etcdOwner has one lease, with an owner key for each shard. A save is one transaction. The
// library renews the lease in the background, which is cheaper than a renewal with each save.
type etcdOwner struct {
	client   *etcd.Client
	name     string
	owns     []etcd.Cmp
	keys     []string // of the offsets
	lease    etcd.LeaseID
	renewals etcdserverpb.Lease_LeaseKeepAliveClient
}

func newEtcdOwner(ctx context.Context, name string) (owner, error) {
	client, err := etcd.New(etcd.Config{Endpoints: servers(), Logger: zap.NewNop()})
	if err != nil {
		return nil, err
	}
	lease, err := client.Grant(ctx, int64(session.Seconds()))
	if err != nil {
		return nil, err
	}
	if _, err := client.KeepAlive(context.Background(), lease.ID); err != nil {
		return nil, err
	}
	o := &etcdOwner{client: client, name: name, lease: lease.ID, keys: shardNames("offsets/" + name)}
	var acquire []etcd.Op
	for _, key := range shardNames("owners/" + name) {
		acquire = append(acquire, etcd.OpPut(key, name, etcd.WithLease(lease.ID)))
		o.owns = append(o.owns, etcd.Compare(etcd.Value(key), "=", name))
	}
	_, err = client.Txn(ctx).Then(acquire...).Commit()
	return o, err
}

func (o *etcdOwner) save(ctx context.Context, offset int64) error {
	value := strconv.FormatInt(offset, 10)
	puts := make([]etcd.Op, len(o.keys))
	for i, key := range o.keys {
		puts[i] = etcd.OpPut(key, value)
	}
	response, err := o.client.Txn(ctx).If(o.owns...).Then(puts...).Commit()
	if err == nil && !response.Succeeded {
		return errors.New("not the owner")
	}
	return err
}

// renew keeps its stream open. The library's KeepAliveOnce would open one for each renewal.
func (o *etcdOwner) renew(ctx context.Context) (err error) {
	if o.renewals == nil {
		o.renewals, err = etcdserverpb.NewLeaseClient(o.client.ActiveConnection()).LeaseKeepAlive(ctx)
		if err != nil {
			return err
		}
	}
	if err := o.renewals.Send(&etcdserverpb.LeaseKeepAliveRequest{ID: int64(o.lease)}); err != nil {
		return err
	}
	response, err := o.renewals.Recv()
	if err == nil && response.TTL <= 0 {
		return errors.New("the lease has expired")
	}
	return err
}

// read is linearizable, which is the default.
func (o *etcdOwner) read(ctx context.Context) (offsets []int64, err error) {
	get := etcd.OpGet(o.keys[0])
	if len(o.keys) > 1 {
		get = etcd.OpGet("offsets/"+o.name+"/", etcd.WithPrefix())
	}
	response, err := o.client.Do(ctx, get)
	if err != nil {
		return nil, err
	}
	for _, pair := range response.Get().Kvs {
		offset, err := strconv.ParseInt(string(pair.Value), 10, 64)
		if err != nil {
			return nil, err
		}
		offsets = append(offsets, offset)
	}
	return offsets, nil
}
